// Key lookup: shows a key's value and each member's record of it.

import {$, h, put} from './dom.js';
import {request} from './token.js';
import {brief, spelled, parts, datum} from './words.js';

let term = ''; // the displayed key
let chosen = false; // whether the user has selected a key
export const shown = () => term;

export async function look(key) {
  term = key;
  let held;
  try {
    const response = await request('key?term=' + encodeURIComponent(key));
    held = await response.json(); // a refusal has the field error too
    if (!response.ok && !held.error) throw new Error(response.statusText);
  } catch {
    held = {error: 'The node did not respond. Try again.'};
  }
  if (term !== key) return; // a newer lookup has started
  put('answer', held.error ? h('p', {class: 'more'}, held.error) : [
    held.asText ? h('p', {class: 'more soft'}, 'Found as a text key.') : '', held.answers.map(draw)]);
}

// again repeats the lookup of the displayed key.
export const again = () => { if (term) look(term) };

// share looks up a key and puts it in the URL fragment, so that the link can be shared.
export function share(key) {
  chosen = true;
  history.replaceState(0, '', '#' + encodeURIComponent(key));
  $('key').value = key;
  look(key);
}

// suggest shows a key as an example, unless one is already displayed or entered.
export function suggest(key) {
  if (chosen || term || $('key').value) return;
  $('key').value = key;
  look(key);
}

export function lookAtAddress() {
  let key = '';
  try { key = decodeURIComponent(location.hash.slice(1)) } catch { /* a malformed fragment is ignored */ }
  if (key) share(key);
}
addEventListener('hashchange', lookAtAddress);

$('form').onsubmit = event => {
  event.preventDefault();
  const key = $('key').value.trim();
  if (key) share(key);
};

const rev = ({counter, node}) => h('code', {}, `${counter}.${brief(node)}`);
const untied = found => found.mutable ? 'nothing: the key is mutable, and exists until it is deleted' : 'nothing: the key is permanent';

function draw(found) {
  const row = (name, ...values) => values.map((value, i) => [i ? '' : h('dt', {}, name), h('dd', {}, value)]);
  return h('article', {},
    found.unsure ? h('p', {class: 'more down'}, found.unsure) : '',
    h('dl', {},
      row('value', found.value ? datum(found.value, found.text) : found.unsure ? 'unknown' : 'none'),
      found.value ? row('rev', [rev(found.rev), h('span', {class: 'soft'}, ` in ${found.bucket}`)]) : row('bucket', found.bucket),
      found.since?.counter ? row('first rev', rev(found.since)) : '',
      found.value ? row('tied to', ...found.ties.length ? found.ties.map(parts) : [untied(found)]) : ''),
    h('table', {},
      h('thead', {}, h('tr', {}, ['member', 'promised', 'accepted', 'holds'].map(t => h('th', {scope: 'col'}, t)))),
      h('tbody', {}, found.members.map(member))),
    h('p', {class: 'more soft'}, 'A value is chosen when a majority has accepted it in the same round.'));
}

// ballot formats a ballot. It omits the leading digits of a long counter, which the ballots of one
// key share.
function ballot({counter, node}) {
  const short = counter.length > 9 ? '…' + counter.slice(-6) : counter;
  return counter ? h('code', {title: `${counter}.${node}`}, `${short}.`, spelled(node)) : '–';
}

function member(m) {
  const name = h('th', {scope: 'row', title: m.node}, spelled(m.node));
  if (!m.answered) return h('tr', {}, name, h('td', {colspan: 3, class: 'down'}, 'no reply'));
  const ties = {suspect: ', tie suspect', gone: ', tie gone'}[m.ties] || '';
  return h('tr', {}, name, [m.promised, m.accepted].map(b => h('td', {}, ballot(b))), h('td', {class: ties ? 'down' : null}, m.holds + ties));
}
