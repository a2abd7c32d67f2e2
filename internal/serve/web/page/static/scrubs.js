// The scrubs and repairs of the data directories.

import {$, h, put, text, changed} from './dom.js';
import {number, ago, since, spelled} from './words.js';

const columns = [['node'], ['scrub', 'The progress of a running scrub, and the age of the last complete one'],
  ['incidents', 'Occasions within 30 days on which damage was found'],
  ['repaired', 'Records that were repaired since the start of the node'], ['unrepaired', 'Damaged records']];

const age = completed => completed ? ago(since(completed)) + ' ago' : 'none yet';

const row = ({scrubs: s}) => [(s.running ? `${s.percent} %, last ` : '') + age(s.completed),
  number(s.incidents), number(s.repaired), number(s.unrepaired)];

// summary has the age of the oldest scrub, and the totals that are not zero.
function summary(nodes) {
  const total = name => nodes.reduce((sum, n) => sum + n.scrubs[name], 0);
  const counts = ['repaired', 'unrepaired'].filter(total).map(name => `${number(total(name))} ${name}`);
  return ['Last scrub of all disks: ' + age(Math.min(...nodes.map(n => n.scrubs.completed))), ...counts].join(', ');
}

export function drawScrubs(state) {
  const nodes = state.nodes.filter(n => n.scrubs), rows = nodes.map(row);
  $('scrubs').hidden = !nodes.length;
  if (!nodes.length || !changed('scrubs', nodes.map(n => n.name), rows)) return;
  text('scrubbed', summary(nodes));
  put('disks',
    h('thead', {}, h('tr', {}, columns.map(([name, title], i) => h('th', {scope: 'col', class: i ? 'n' : null, title}, name)))),
    h('tbody', {}, nodes.map((n, i) => h('tr', {}, h('th', {scope: 'row', title: n.name}, spelled(n.name)),
      rows[i].map(cell => h('td', {class: 'n'}, cell))))));
}
