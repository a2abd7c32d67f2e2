// Formatting of names, numbers and times.

import {h} from './dom.js';

export const number = n => Math.round(n).toLocaleString('en');

export const perSecond = rate => rate && rate < 10 ? rate.toFixed(1) : number(rate);

export const duration = us =>
  us < 1000 ? number(us) + ' µs' : (us / 1000).toFixed(us < 1e4 ? 1 : 0) + ' ms';

export function size(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(Math.floor(Math.log2(bytes || 1) / 10), units.length - 1);
  return (bytes / 1024 ** power).toFixed(power ? 1 : 0) + ' ' + units[power];
}

export function ago(ms) {
  const minutes = ms / 6e4;
  if (minutes < 1) return Math.max(0, Math.round(ms / 1e3)) + ' s';
  if (minutes < 60) return Math.round(minutes) + ' min';
  return minutes < 1440 ? Math.round(minutes / 60) + ' h' : Math.round(minutes / 1440) + ' d';
}

// Node times are converted to the browser's clock, which may differ.
let skew = 0;
export const setClock = nodeTime => { skew = Date.now() - nodeTime };
export const since = nodeTime => Date.now() - skew - nodeTime;

export function clock(nodeTime) {
  const t = new Date(nodeTime + skew), time = t.toTimeString().slice(0, 8);
  return Math.abs(t - Date.now()) < 432e5 ? time : t.toLocaleDateString('en-CA') + ' ' + time;
}

// minute formats a browser time as HH:MM.
export const minute = time => new Date(time).toTimeString().slice(0, 5);

// The node supplies display names for its cluster. Other nodes keep their full names.
let short = [];
export const setNames = names => { short = Object.entries(names).sort(([a], [b]) => b.length - a.length) };
export const brief = name => short.find(([whole]) => whole === name)?.[1] ?? name;

// breakable returns a name with line break opportunities, for narrow columns. spelled does so for a
// node's display name.
export const breakable = name => name.split(/(?<=[-_.@])/).map(word => [h('wbr'), word]);
export const spelled = name => breakable(brief(name));

// sentence replaces node names with display names, joins numbers to their units, and adds a period.
export function sentence(words) {
  for (const [name, brief] of short) words = words.replaceAll(name, brief);
  return words.replace(/(\d) (?=(s|ms|µs|min|%)\b)/g, '$1\u00a0') + '.';
}

// datum renders a key or a value: as text if the node has sent that form, and otherwise as an
// Erlang term.
export const datum = (term, text) => h('code', {class: text ? 'text' : null}, text || term);

// parts renders the fragments of a description: terms, nodes, times and plain text.
export const parts = list => list.map(p =>
  p.term ? h('code', {}, p.term) : p.node ? h('span', {title: p.node}, brief(p.node)) : p.time ? clock(p.time) : p.text);
