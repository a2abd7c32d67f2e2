// The nodes and their connections, as a diagram and as a table.

import {$, h, s, put, text, changed, still} from './dom.js';
import {number, duration, ago, since, brief, spelled} from './words.js';

const words = {
  votes: 'votes', merging: 'merging', restarted: 'restarted', failed: 'store failed', away: 'no response',
  stalled: 'disk stalled', damaged: 'disk damaged', spare: 'spare', alone: 'no cluster yet', comes: 'connecting',
  standby: 'standby', copying: 'copying', seatless: 'seatless', retaining: 'former member',
};

const label = n => n.behind ? 'votes, behind' : words[n.state];

// Above this number of nodes, spares are drawn as dots and the table is collapsed.
const many = 12;

// All boxes are as wide as the longest name needs.
const box = {width: 92, height: 42};

function measure(boxes) {
  const c = document.createElement('canvas').getContext('2d');
  c.font = getComputedStyle($('ring')).font;
  box.width = Math.max(92, ...boxes.map(n => c.measureText(brief(n.name)).width + 18));
}

let state;
let places = {};

export function drawNodes(next) {
  state = next;
  const ring = $('ring'), dark = matchMedia('(prefers-color-scheme:dark)').matches;
  const nodes = state.nodes.map(n => [n.name, n.seat, n.state, n.behind, n.merged, n.lacks]);
  if (changed('ring', ring.clientWidth, ring.clientHeight, dark, state.self, nodes)) drawRing();
  drawTable();
  drawClients();
}

// ---- The diagram

const isDot = n => state.nodes.length > many && !n.seat && n.name !== state.self;

// stand arranges boxes in a ring, starting at the top. A row has at most two, so that the names
// fit.
function stand(boxes, rx, ry) {
  const all = boxes.length, odd = all % 2, last = Math.ceil(all / 2) - 1;
  boxes.forEach((n, i) => {
    const right = i < all / 2, row = right ? i : all - i - (odd ? 0 : 1);
    const x = Math.max(box.width / 2 + 8, rx * Math.cos(Math.PI * (2 * row + (odd ? 0 : 1)) / all - Math.PI / 2));
    places[n.name] = [odd && !i ? 0 : right ? x : -x, last ? ry * (2 * row / last - 1) : 0];
  });
}

// around puts dots on an ellipse.
function around(dots, rx, ry) {
  dots.forEach((n, i) => {
    const turn = i / dots.length * 2 * Math.PI;
    places[n.name] = [Math.cos(turn) * rx, Math.sin(turn) * ry];
  });
}

function drawRing() {
  const dots = state.nodes.filter(isDot), boxes = state.nodes.filter(n => !isDot(n));
  const size = $('ring').getBoundingClientRect(), margin = dots.length ? 40 : 0;
  measure(boxes);
  const rx = 132, within = dots.length ? 0.8 : 1, rows = Math.ceil(boxes.length / 2) * (box.height + 8) + 34 + 2 * margin;
  const width = Math.max(2 * (rx + margin) + box.width + 14, rows * size.width / size.height || 0);
  const height = Math.min(width * 1.1, width * size.height / size.width || 300);
  const ry = (height - box.height - 34) / 2 - margin;
  places = {};
  stand(boxes, rx * within, ry * within);
  around(dots, rx + box.width / 2 + margin - 8, ry + box.height / 2 + margin - 8);
  const below = places[state.self]?.[1] > 0;
  const top = -ry - margin - box.height / 2 - (below ? 14 : 32) + 6;
  $('ring').setAttribute('viewBox', `${-width / 2} ${top} ${width} ${height}`);
  const lines = s('g'), pulses = $('pulses') || s('g', {id: 'pulses'});
  const half = drawLines(lines);
  put('ring', lines, pulses, dots.map(drawDot), boxes.map(drawBox));
  text('caption', caption(half, dots.length));
}

function caption(half, dots) {
  if (half) return 'A half line is a one-sided connection: only the node where it starts reports it.';
  if (dots) return `The ${dots} dots are spares. A line is drawn to a dot only where a connection is missing.`;
  return 'PaxosKV has no leader. Any node can propose a value for a key, and the first value that a majority accepts is chosen.';
}

// drawLines draws each connection as its two ends report it, and returns whether any pair
// disagrees. If only one end responds, its report is used.
function drawLines(into) {
  let half = false;
  state.nodes.forEach((a, i) => state.nodes.slice(i + 1).forEach(b => {
    if (a.state === 'comes' || b.state === 'comes') return;
    const silent = [a, b].find(n => n.state === 'away'), other = silent === a ? b : a;
    if (silent && (other.state === 'away' || other.lacks.includes(silent.name))) return;
    const there = silent || !a.lacks.includes(b.name), back = silent || !b.lacks.includes(a.name);
    const from = places[a.name], to = places[b.name];
    if (there && back) {
      if (!isDot(a) && !isDot(b)) into.append(line(from, to, a.state === 'votes' && b.state === 'votes' ? 'vote' : null));
    } else if (!there && !back) {
      into.append(line(from, to, a.state === 'votes' && b.state === 'votes' ? 'gone cut' : 'gone'));
    } else {
      half = true;
      into.append(...there ? halfLine(from, to) : halfLine(to, from));
    }
  }));
  return half;
}

const line = (a, b, kind) => s('line', {x1: a[0], y1: a[1], x2: b[0], y2: b[1], class: kind});

function halfLine(from, to) {
  const middle = [(from[0] + to[0]) / 2, (from[1] + to[1]) / 2];
  const length = Math.hypot(to[0] - from[0], to[1] - from[1]);
  const [x, y] = [(to[1] - from[1]) / length * 8, (from[0] - to[0]) / length * 8];
  return [line(from, middle, 'half'), line(middle, to, 'gone'),
    line([middle[0] - x, middle[1] - y], [middle[0] + x, middle[1] + y], 'half')];
}

function drawDot(n) {
  const [x, y] = places[n.name];
  return s('g', {class: `dot ${n.state}`, transform: `translate(${x} ${y})`},
    s('circle', {r: 5}), s('title', {}, `${n.name}: ${label(n)}`));
}

function drawBox(n) {
  const [x, y] = places[n.name], {width, height} = box, round = n.seat ? 6 : height / 2;
  const group = s('g', {class: `${n.seat ? 'member' : 'spare'} ${n.state}`, transform: `translate(${x} ${y})`},
    s('rect', {x: -width / 2, y: -height / 2, width, height, rx: round}));
  if (n.state === 'merging') {
    group.append(s('rect', {class: 'part', x: 1 - width / 2, y: 1 - height / 2, width: (width - 2) * n.merged, height: height - 2, rx: 5}));
  }
  if (n.name === state.self) {
    group.append(
      s('rect', {class: 'here', x: -width / 2 - 4, y: -height / 2 - 4, width: width + 8, height: height + 8, rx: round + 4}),
      s('text', {y: y > 0 ? height / 2 + 18 : -height / 2 - 10, class: 'state'}, 'you are here'));
  }
  group.append(s('text', {y: -3, class: 'in'}, brief(n.name)), s('title', {}, n.name),
    s('text', {y: 12, class: 'state in'}, label(n)));
  return group;
}

// pulse animates a Paxos round, from the proposer to the members and back.
export function pulse(from) {
  const a = state?.nodes.find(n => n.name === from);
  if (still.matches || document.hidden || !a || !places[from] || $('pulses').childElementCount > 20) return;
  for (const m of state.nodes) {
    if (m === a || m.state !== 'votes' || a.lacks.includes(m.name) || m.lacks.includes(from)) continue;
    const dot = s('circle', {r: 4}), at = ([x, y]) => ({transform: `translate(${x}px,${y}px)`});
    $('pulses').append(dot);
    dot.animate([at(places[from]), at(places[m.name]), at(places[from])], {duration: 1100, easing: 'ease-in-out'})
      .onfinish = () => dot.remove();
  }
}

// ---- The table

const columns = [['node'], ['peers', 'Other nodes that it is connected to'], ['tied keys', 'Keys that are erased when this node stops or disconnects'], ['disk sync'], ['up']];

let all = false;
$('all').onclick = () => { all = !all; drawTable() };

function drawTable() {
  const away = new Set(state.nodes.filter(n => n.state === 'away').map(n => n.name));
  const plain = n => isDot(n) && ['spare', 'standby', 'seatless'].includes(n.state) && n.lacks.every(name => away.has(name));
  const folded = all ? [] : state.nodes.filter(plain), shown = all ? state.nodes : state.nodes.filter(n => !plain(n));
  const rows = shown.map(row);
  if (changed('rows', rows, folded.length)) {
    put('nodes',
      h('thead', {}, h('tr', {}, columns.map(([name, title], i) => h('th', {scope: 'col', class: i > 1 ? 'n' : null, title}, name)))),
      h('tbody', {}, shown.map((n, i) => h('tr', {}, h('th', {scope: 'row', title: n.name}, spelled(n.name)),
        rows[i].slice(1).map((cell, j) => h('td', {class: j ? 'n' : null, colspan: rows[i].length < 3 ? 4 : null}, cell))))));
  }
  $('all').hidden = !state.nodes.some(plain);
  $('all').setAttribute('aria-expanded', all);
  text('all', all ? 'Show fewer' : `${folded.length} more, all healthy`);
}

function row(n) {
  if (n.state === 'away') return [n.name, n.since ? `no response for ${ago(since(n.since))}` : 'no response'];
  if (n.state === 'comes') return [n.name, 'connecting'];
  const others = state.nodes.length - 1;
  return [n.name, `${others - n.lacks.length} of ${others}`, number(n.tied),
    !n.disk ? 'in memory' : n.state === 'stalled' ? 'stalled' : n.sync ? duration(n.sync) : 'idle', ago(since(n.since))];
}

// ---- Client nodes

function drawClients() {
  const {clients, moreClients} = state, stores = state.nodes.filter(n => n.state !== 'away').length;
  $('clients').hidden = !clients.length;
  if (!changed('clients', clients, moreClients, stores)) return;
  put('clients',
    h('thead', {}, h('tr', {},
      h('th', {scope: 'col', title: 'Nodes that do not run the store, such as Erlang and Elixir nodes'}, 'client'),
      h('th', {scope: 'col', title: 'Responding store nodes that it is connected to'}, 'connected'),
      h('th', {scope: 'col', class: 'n', title: 'Keys that are tied to this node or to its processes'}, 'tied keys'))),
    h('tbody', {},
      clients.map(c => h('tr', {}, h('th', {scope: 'row', title: c.name}, spelled(c.name)),
        h('td', {}, `${c.connections} of ${stores}`), h('td', {class: 'n'}, number(c.tied)))),
      moreClients ? h('tr', {}, h('td', {colspan: 3, class: 'soft'}, `and ${number(moreClients)} more`)) : ''));
}
