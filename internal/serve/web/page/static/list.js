// The list of keys by prefix. It is read on request, and does not follow changes.

import {$, h, put, text, changed} from './dom.js';
import {request} from './token.js';
import {number, datum} from './words.js';
import {share} from './lookup.js';

let canLookUp = true;
let query = null; // the parameters of the displayed list
let next = ''; // where the list continues
let latest = 0; // identifies the last request

async function load(after) {
  const mine = ++latest;
  $('further').hidden = true;
  let page;
  try {
    const response = await request('list?' + new URLSearchParams({...query, after}));
    page = response.status === 401 ? {error: 'The token is no longer valid. Reload the page.'} : await response.json();
  } catch {
    page = {error: 'The node did not respond. Try again.'};
  }
  if (mine !== latest) return;
  if (!after) put('entries');
  $('entries').append(...(page.keys || []).map(row));
  next = page.error ? after : page.next;
  $('further').hidden = !next;
  const count = $('entries').children.length;
  text('listed', page.error || (count ? `${number(count)} ${count === 1 ? 'key' : 'keys'}${next ? ' so far' : ''}.` : 'No key matches.'));
}

const row = entry => h('tr', {},
  h('th', {scope: 'row'}, h(canLookUp && entry.whole ? 'button' : 'span', {class: 'term', title: entry.key}, datum(entry.key, entry.keyText))),
  h('td', {}, datum(entry.value, entry.valueText)));

function list() {
  query = {};
  if ($('bucket').value) query.bucket = $('bucket').value;
  if ($('prefix').value) query[$('syntax').value] = $('syntax').value === 'term' ? $('prefix').value.trim() : $('prefix').value;
  load('');
}

$('filter').onsubmit = event => { event.preventDefault(); list() };
$('further').onclick = () => load(next);
$('entries').onclick = event => { const key = event.target.closest('button'); if (key) share(key.title) };

function show(isList) {
  $('list').hidden = !isList;
  $('stream').hidden = isList;
}
$('show-list').onclick = () => { show(true); $('prefix').focus(); list() };
$('show-stream').onclick = () => { show(false); $('show-list').focus() };

export function offerBuckets({buckets}) {
  const names = buckets.map(b => b.name);
  if (changed('bucket names', names)) put('bucket-names', names.map(value => h('option', {value})));
}

// showOnlyKeys reduces the page to the list, for a token that may not read everything.
export function showOnlyKeys({token, scopes}) {
  canLookUp = false;
  document.body.dataset.level = 'restricted';
  document.title = `${token} PaxosKV`;
  $('restricted').hidden = false;
  text('token', token);
  put('scopes', scopes.map(({bucket, prefix}) => {
    const button = h('button', {class: 'plain'}, h('code', {}, `${bucket || '*'}/${prefix}*`));
    button.onclick = () => {
      $('bucket').value = bucket || $('bucket').value;
      $('prefix').value = prefix;
      $('syntax').value = 'prefix';
      list();
    };
    return button;
  }));
  show(true);
  $('scopes').firstChild.click();
}
