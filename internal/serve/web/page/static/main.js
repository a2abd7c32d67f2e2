// Entry point of the status page: receives the node's events and renders them.

import {$, h, put, text, changed} from './dom.js';
import {request, drawLogin} from './token.js';
import {follow} from './live.js';
import {number, clock, brief, sentence, setClock, setNames} from './words.js';
import {drawNodes} from './nodes.js';
import {drawKinds} from './kinds.js';
import {drawSingletons} from './singletons.js';
import {drawReplacement} from './replacement.js';
import {drawScrubs} from './scrubs.js';
import {drawUsage} from './usage.js';
import {drawLoad} from './load.js';
import {drawBuckets, take, flow} from './stream.js';
import {offerBuckets, showOnlyKeys} from './list.js';
import {look, again, lookAtAddress} from './lookup.js';

let now = null; // the cluster state, accumulated from events
let lastStateAt = 0; // when the last state event arrived, by the browser's clock

// The favicon's color and shape for each severity.
const icons = {
  well: ['#2a86ab', 'M8 1a7 7 0 100 14A7 7 0 008 1'],
  warning: ['#e3ae42', 'M8 1l7.5 14H.5z'],
  critical: ['#d0352c', 'M1 1h14v14H1z'],
  silent: ['#8c99a1', 'M8 1a7 7 0 100 14A7 7 0 008 1m0 3a4 4 0 110 8 4 4 0 010-8'],
};

function levelOf(state, silent) {
  const has = level => state.findings.some(f => f.level === level);
  return silent ? 'silent' : has('critical') ? 'critical' : has('warning') ? 'warning' : 'well';
}

function drawIcon(level) {
  const [colour, path] = icons[level];
  $('icon').href = 'data:image/svg+xml,' + encodeURIComponent(
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><path fill="${colour}" d="${path}"/></svg>`);
}

// headline returns two parts, between which the line may wrap.
function headline(state, voting, silent) {
  if (silent) return [`No update from ${brief(state.self)} `, `since ${clock(state.now)}`];
  if (!state.cluster) return ['No cluster yet', ''];
  return [state.quorum ? '' : 'No quorum: ', `${voting} of ${state.size} members ${voting === 1 ? 'votes' : 'vote'}`];
}

// verdict describes a cluster without findings. Failures from before the page was opened cause no
// finding, although they may be seconds old.
function verdict(state) {
  if (state.partialActivity) return 'The activity of some entities is unknown. ';
  return state.kinds.some(kind => kind.failures) ? 'Some entities had failures earlier. ' : 'All is well. ';
}

function summary(state, voting, silent) {
  if (silent) return [{text: 'The page shows the last known state and reconnects automatically'}];
  if (state.findings.length) return state.findings;
  const need = (state.size >> 1) + 1, rest = voting - need;
  if (state.size === 1) return [{text: verdict(state) + 'This node is the only member'}];
  const may = rest > 1 ? rest + ' members' : rest ? 'one member' : 'no member';
  const well = voting === state.size ? verdict(state) : ''; // otherwise a finding will follow shortly
  return [{text: `${well}A quorum is ${need} members, so ${may} may fail`}];
}

// Only the first findings are shown. They are the most severe, and often cause the others.
const most = 5;
const rest = n => n > 0 ? h('li', {}, `and ${n} more: the command "paxoskv doctor" lists all but those of callbacks.`) : [];

// withWholeFlags keeps a line from breaking inside a flag such as --retry.
const withWholeFlags = words => words.split(/(--[a-z-]{1,20})/).map((word, i) => i % 2 ? h('samp', {}, word) : word);

// finding renders one finding. The first shows its advice; the others are collapsed.
function finding(f, i) {
  const text = [f.level ? h('b', {}, f.level + ': ') : '', sentence(f.text)];
  if (!f.advice) return h('li', {class: f.level}, text);
  const advice = h('span', {}, withWholeFlags(sentence(f.advice)));
  return h('li', {class: f.level}, i ? h('details', {}, h('summary', {}, text), advice) : [text, advice]);
}

function draw() {
  if (!now) return;
  const silent = Date.now() - lastStateAt > 3e3;
  const voting = now.nodes.filter(n => n.seat && n.state === 'votes').length;
  const level = levelOf(now, silent);
  document.body.dataset.level = level;
  text('cluster', now.cluster);
  text('epoch', number(now.epoch));
  text('self', brief(now.self));
  text('here', brief(now.self));
  text('live', silent ? 'disconnected' : 'live');
  const head = headline(now, voting, silent);
  if (changed('headline', head)) put('quorum', head[0], h('span', {}, head[1]));
  if (changed('level', level)) drawIcon(level);
  document.title = (silent ? '? ' : `${voting}/${now.size} `) + brief(now.self) + ' PaxosKV';
  const list = summary(now, voting, silent);
  if (changed('findings', list)) put('findings', list.slice(0, most).map(finding), rest(list.length - most));
  drawLogin(now);
  drawNodes(now);
  drawKinds(now);
  drawSingletons(now);
  drawReplacement(now);
  drawUsage(now);
  drawScrubs(now);
  drawLoad(now);
  drawBuckets(now);
  offerBuckets(now);
  if (changed('states', now.nodes.map(n => [n.name, n.state])) && !now.needsToken) again();
}

function onState(fields) {
  const first = !now;
  lastStateAt = Date.now();
  now = {...now, ...fields};
  setClock(now.now);
  setNames(now.names);
  draw();
  if (first && !now.needsToken) lookAtAddress();
}

function connect() {
  let fresh; // whether the stream has yet to send keys
  follow(() => { fresh = true }, (name, data) => {
    if (name === 'state') return onState(data);
    take(data, fresh);
    fresh = false;
  });
}

// start follows the cluster, unless the token may read only some keys.
async function start() {
  let rights;
  try {
    rights = await (await request('rights')).json();
  } catch {
    return setTimeout(start, 1e3);
  }
  if (rights.token) return showOnlyKeys(rights);
  connect();
  setInterval(() => {
    draw();
    flow();
  }, 1e3);
}
start();

const sizes = new ResizeObserver(draw);
for (const id of ['ring', 'requests']) sizes.observe($(id));
matchMedia('(prefers-color-scheme:dark)').addEventListener('change', draw);

addEventListener('keydown', event => {
  if (event.key === '/' && !/INPUT|SELECT/.test(document.activeElement.tagName)) {
    event.preventDefault();
    $('key').focus();
    $('key').select();
  }
  if (event.key === 'Escape') document.activeElement.blur();
});
