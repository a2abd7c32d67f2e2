// Request rates and latency heat maps: one column per 10 seconds, one row per histogram bucket,
// shaded by count.

import {$, h, put, text, changed} from './dom.js';
import {perSecond, duration, since, minute, sentence} from './words.js';

const titles = {puts: 'puts/s', gets: 'gets/s', syncs: 'disk syncs/s'};
const labels = [100, 1e3, 1e4, 1e5, 1e6]; // the labeled bucket bounds, in microseconds

for (const name in titles) {
  $(name).append(
    h('p', {class: 'flow'}, h('b', {id: name + '-rate'}), ` ${titles[name]} `, h('strong', {id: name + '-failed'}), h('span', {class: 'soft', id: name + '-times'})),
    h('canvas', {id: name + '-heat', role: 'img'}));
}

export function drawLoad(state) {
  for (const name in titles) {
    const flow = state[name];
    $(name).hidden = !flow;
    if (!flow) continue;
    const times = flow.rate || flow.p99 ? `p50 ${duration(flow.p50)}, p99 ${duration(flow.p99)}` : flow.failed ? '' : 'idle';
    const canvas = $(name + '-heat'), columns = [...state[name + 'Past'], flow.column];
    text(name + '-rate', perSecond(flow.rate));
    text(name + '-failed', flow.failed ? `${perSecond(flow.failed)} failed/s` : '');
    text(name + '-times', times);
    canvas.setAttribute('aria-label', 'Latency over the last 10 minutes. Now: ' + times);
    const dark = matchMedia('(prefers-color-scheme:dark)').matches;
    if (changed(name, columns, canvas.clientWidth, canvas.clientHeight, devicePixelRatio, dark)) heat(canvas, columns, state.bounds);
  }
  drawTimes(state.marks);
}

// drawTimes draws the time axis and as many event marks as fit, newest first.
function drawTimes(marks) {
  const step = 12e4, latest = Date.now() % step;
  put('times', [0, 1, 2, 3, 4].map(i => label(latest + i * step, minute(Date.now() - latest - i * step))));
  put('marks');
  let left = Infinity;
  for (const mark of marks.toReversed()) {
    const caption = label(since(mark.at), sentence(mark.text).slice(0, -1));
    $('marks').append(caption);
    const box = caption.getBoundingClientRect();
    if (box.right + 8 > left) caption.remove();
    else left = box.left;
  }
}

// label positions a text on the time axis, shifted so that it stays within the edges.
function label(age, words) {
  const at = Math.max(0, 100 - age / 6e3), label = h('i', {}, words);
  label.style.left = at + '%';
  label.style.transform = `translateX(-${at}%)`;
  return label;
}

// rowsOf returns the first and last bucket to draw: all nonempty buckets, and at least 100 µs to
// 10 ms.
function rowsOf(columns, bounds) {
  let first = bounds.indexOf(1e2) - 1, last = bounds.indexOf(1e4);
  for (const column of columns) {
    if (!column?.length) continue;
    first = Math.min(first, column.findIndex(n => n));
    last = Math.max(last, column.length - 1);
  }
  return [first, last];
}

function heat(canvas, columns, bounds) {
  const width = canvas.clientWidth, height = canvas.clientHeight, scale = devicePixelRatio;
  if (!width) return;
  canvas.width = width * scale;
  canvas.height = height * scale;
  const c = canvas.getContext('2d'), rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
  c.scale(scale, scale);
  const [first, end] = rowsOf(columns, bounds), room = 3.25 * rem;
  const shown = columns.map(column => column?.slice(first)), named = bounds.slice(first, end + 1);
  const w = (width - room) / columns.length, r = height / (end - first + 1), most = Math.max(1, ...columns.flat().map(n => n || 0));
  axis(c, named, r, width, height, rem);
  c.fillStyle = getComputedStyle(canvas).color;
  shown.forEach((column, i) => column?.forEach((n, j) => {
    if (!n) return;
    c.globalAlpha = 0.1 + 0.9 * Math.sqrt(n / most);
    c.fillRect(i * w, height - (j + 1) * r, w + 0.3, r - 0.3);
  }));
  c.globalAlpha = 1;
  slowest(c, shown, w, r, height);
}

// axis labels as many bucket bounds as fit, and draws a grid line at each.
function axis(c, bounds, r, width, height, rem) {
  c.fillStyle = getComputedStyle($('times')).color;
  c.font = `${0.75 * rem}px ${getComputedStyle(document.body).fontFamily}`;
  c.textBaseline = 'middle';
  const room = 3.25 * rem;
  let below = height + rem;
  for (const label of labels) {
    const row = bounds.indexOf(label) + 1, y = height - row * r, middle = Math.max(0.45 * rem, y);
    if (!row || below - middle < 0.9 * rem) continue;
    const name = label < 1e3 ? label + ' µs' : label < 1e6 ? label / 1e3 + ' ms' : label / 1e6 + ' s';
    c.fillText(name, width - room + 0.4 * rem, middle);
    c.globalAlpha = 0.25;
    c.fillRect(0, y, width - room, 0.5);
    c.globalAlpha = 1;
    below = middle;
  }
}

// slowest draws the p99 line.
function slowest(c, columns, w, r, height) {
  c.strokeStyle = getComputedStyle(document.body).color;
  c.lineWidth = 1.25;
  c.beginPath();
  let on = false;
  columns.forEach((column, i) => {
    let left = (column || []).reduce((a, b) => a + b, 0) * 0.01;
    if (!left) { on = false; return }
    let j = column.length - 1;
    while (j && left > column[j]) left -= column[j--];
    const y = height - (j + 1 - left / (column[j] || 1)) * r;
    c[on ? 'lineTo' : 'moveTo'](i * w, y);
    c.lineTo((i + 1) * w, y);
    on = true;
  });
  c.stroke();
}
