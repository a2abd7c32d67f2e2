// The access token of the page, and the requests that send it. It is kept in sessionStorage, which
// unlike a cookie is not shared with the other ports of a host.

import {$} from './dom.js';

const item = 'paxoskv token';

// request is fetch with the token. Without one, the browser may add a password.
export function request(url) {
  const token = sessionStorage.getItem(item);
  return fetch(url, {headers: token ? {Authorization: 'Bearer ' + token} : {}});
}

// takeFromAddress stores the token of a link that ends in #token=SECRET, and removes it from the
// address. It reports whether there was one.
function takeFromAddress() {
  const [, token] = location.hash.match(/^#token=([!-~]+)$/) || [];
  if (!token) return false;
  sessionStorage.setItem(item, token);
  history.replaceState(0, '', location.href.split('#')[0]);
  return true;
}
takeFromAddress();
addEventListener('hashchange', () => { if (takeFromAddress()) location.reload() });

// drawLogin replaces the keys with a form while the node withholds them.
export function drawLogin({needsToken}) {
  document.body.classList.toggle('keyless', Boolean(needsToken));
  $('login').hidden = !needsToken;
  $('refused').hidden = !sessionStorage.getItem(item);
}

$('login-form').onsubmit = event => {
  event.preventDefault();
  sessionStorage.setItem(item, $('secret').value.trim());
  location.reload();
};
