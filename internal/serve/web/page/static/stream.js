// The list of recently chosen and erased keys.

import {$, h, text} from './dom.js';
import {number, clock, parts, since, datum} from './words.js';
import {pulse} from './nodes.js';
import {share, shown, suggest, again} from './lookup.js';

const most = 80; // lines
const waiting = [];
let unannounced = {chosen: 0, erased: 0};
let only = ''; // the bucket that is shown, '' for all

// take queues key changes. If fresh is set, they replace the list.
export function take(changes, fresh) {
  if (fresh) {
    waiting.length = known.length = 0;
    $('events').replaceChildren();
  }
  waiting.push(...changes.filter(isNew));
  waiting.splice(0, waiting.length - 200);
  flow();
}

// isNew filters out duplicates, which a spare may receive from several members.
const known = [];
function isNew(change) {
  const id = [change.kind, change.rev || change.at, change.bucket, change.key].join();
  if (known.includes(id)) return false;
  known.push(id);
  known.splice(0, known.length - 200);
  return true;
}

// The list pauses while the user interacts with it.
let touched = 0;
for (const kind of ['pointermove', 'focusin', 'keydown']) $('events').addEventListener(kind, () => { touched = Date.now() });
const paused = () => $('pause').getAttribute('aria-pressed') === 'true';
const rests = () => paused() || Date.now() - touched < 5e3;

export function flow() {
  if (!rests()) for (const change of waiting.splice(0)) add(change);
  text('pause', (paused() ? 'Resume' : 'Pause') + (waiting.length ? ` (${waiting.length} new)` : ''));
  $('none').hidden = $('events').children.length > 0;
  sift();
}

function add(change) {
  const recent = since(change.at) < 2e3;
  $('events').prepend(change.kind === 'more' ? moreLine(change) : line(change, recent));
  while ($('events').children.length > most) $('events').lastChild.remove();
  if (change.kind === 'more') return;
  unannounced[change.kind]++;
  if (shown() && [change.key, change.keyText].includes(shown())) again();
  if (change.kind === 'chosen' && recent) pulse(change.by);
  if (change.kind === 'chosen' && change.whole && !change.subject) suggest(change.key);
}

function line(change, recent) {
  return h('li', {class: change.kind + (recent ? ' new' : ''), 'data-bucket': change.bucket},
    h(change.whole ? 'button' : 'span', {class: 'term', title: change.key}, datum(change.subject || change.key, change.keyText)),
    h('time', {class: 'soft'}, clock(change.at)),
    h('p', {}, change.subject ? event(change) : outcome(change)),
    h('span', {class: 'soft in', title: change.bucket}, change.bucket));
}

// event describes the change of an internal key, and outcome that of any other.
const event = change => parts(change.event.map(part => ({...part, term: part.term && cut(part.term)})));
const outcome = change => [change.kind + ': ', change.value ? [value(change), ', '] : '', parts(change.why)];

const value = change => h('span', {title: change.valueText || change.value}, datum(cut(change.value), cut(change.valueText || '')));

// cut truncates a value to leave room for the text after it. The tooltip and the key lookup show
// more.
const cut = value => value.length > 80 ? [...value].slice(0, 80).join('') + '…' : value;

const moreLine = change => h('li', {class: 'more'}, h('time', {class: 'soft'}, clock(change.at)),
  h('p', {}, 'more changes omitted: at most 50 are shown per second'));

// ---- Buckets

export function drawBuckets({buckets, counting}) {
  const all = [{name: '', value: buckets.reduce((n, b) => n + b.value, 0)}, ...buckets];
  const names = JSON.stringify(buckets.map(b => b.name)), box = $('buckets');
  if (box.dataset.names !== names) {
    box.dataset.names = names;
    box.replaceChildren(...all.map(b =>
      h('button', {'data-bucket': b.name, 'aria-pressed': b.name === only}, (b.name || 'all') + ' ', h('span', {class: 'soft'}))));
  }
  all.forEach((b, i) => { box.children[i].lastChild.textContent = (counting ? '…' : number(b.value)) + (i ? '' : b.value === 1 ? ' key' : ' keys') });
}

$('buckets').onclick = event => {
  const pressed = event.target.closest('button');
  if (!pressed) return;
  only = pressed.dataset.bucket;
  for (const button of $('buckets').children) button.setAttribute('aria-pressed', button === pressed);
  sift();
};

function sift() {
  for (const li of $('events').children) li.hidden = only && li.dataset.bucket !== only;
}

$('pause').onclick = () => {
  $('pause').setAttribute('aria-pressed', !paused());
  touched = 0;
  flow();
};
$('events').onclick = event => { const key = event.target.closest('button'); if (key) share(key.title) };

// Screen readers get a periodic summary instead of every line.
setInterval(() => {
  if (unannounced.chosen + unannounced.erased && !document.hidden) text('said', `${unannounced.chosen} chosen, ${unannounced.erased} erased`);
  unannounced = {chosen: 0, erased: 0};
}, 2e4);
