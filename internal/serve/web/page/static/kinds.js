// The kinds of entities: their activity, their problems and their hosts.

import {$, h, patch, changed} from './dom.js';
import {number, perSecond, ago, breakable, spelled} from './words.js';

const columns = [
  ['running', 'Running entities'],
  ['handled/s', 'Finished calls, casts, messages and alarms'],
  ['failed/s', 'Failed calls, casts, messages, alarms and starts, without the errors that the application declares'],
];

const head = () => h('thead', {}, h('tr', {},
  h('th', {scope: 'col'}, 'entity kind'),
  columns.map(([name, title]) => h('th', {scope: 'col', class: 'n', title}, name))));

// line is a row with a single cell.
const line = (type, ...children) =>
  h('tr', {class: type}, h('td', {colspan: 1 + columns.length}, children));

const compact = new Intl.NumberFormat('en', {notation: 'compact', roundingMode: 'floor'});

// figure renders a sum over hosts. Without the value of some host, it is only a lower bound.
function figure({value, partial}, format) {
  const text = value < 1e4 ? format(value) : compact.format(value);
  if (!partial) return h('td', {class: 'n'}, text);
  return h('td', {class: 'n', title: 'Unknown for some hosts'}, value ? '≥\u00a0' + text : '?');
}

const nodeName = node => h('bdi', {title: node}, spelled(node));

function host({node, draining, unknown}, i) {
  const notes = [draining && 'draining', unknown && 'activity unknown'].filter(Boolean).join(', ');
  return [i ? ', ' : '', nodeName(node), notes ? h('i', {}, ` (${notes})`) : ''];
}

const failures = n => `${number(n)} ${n === 1 ? 'failure' : 'failures'}`;

const counted = (n, state, noun) => `${number(n)} ${state} ${noun}${n === 1 ? '' : 's'}`;

const idLine = id => h('span', {class: 'id', title: id}, 'id ', h('code', {}, id));

// example renders one of the failing or overdue alarms or messages. Older nodes send none.
function example({id, error, failures: n, node} = {}) {
  if (!id) return [];
  const cause = [n ? failures(n) : '', node ? [', the last on ', nodeName(node)] : '', n && error ? ': ' : '', error ? h('code', {}, error) : ''];
  return [idLine(id), n || error ? h('span', {class: 'error'}, cause) : ''];
}

const backlog = (n, state, noun, ageMs, item) => line('problem',
  h('b', {}, counted(n, state, noun)), ageMs ? `, due for ${n === 1 ? '' : 'up to '}${ago(ageMs)}` : '', example(item));

const stuck = (noun, work) => [
  work.failing && backlog(work.failing, 'failing', noun, work.failingMs, work.failed),
  work.overdue && backlog(work.overdue, 'overdue', noun, work.overdueMs, work.oldest),
];

const longCallback = ({id, method, node, ageMs}) => line('problem',
  h('b', {}, `Blocked for ${ago(ageMs)}`), ' in ', h('code', {}, method), ' on ', nodeName(node), idLine(id));

function problems({oldest, recentFailures, stranded, alarms, messages}) {
  return [
    oldest && longCallback(oldest),
    ...stuck('alarm', alarms),
    ...stuck('message', messages),
    recentFailures && line('problem', h('b', {}, failures(recentFailures)), ' seen in the last 5\u00a0min'),
    stranded && line('problem', h('b', {}, `${number(stranded)} stranded`), ': no host can run them'),
  ].filter(Boolean);
}

const group = kind => h('tbody', {},
  h('tr', {},
    h('th', {scope: 'rowgroup'}, h('bdi', {}, breakable(kind.name))),
    figure(kind.running, number), figure(kind.requests, perSecond), figure(kind.failed, perSecond)),
  problems(kind),
  line('hosts soft', kind.hosts.length ? 'on ' : 'no hosts', kind.hosts.map(host),
    kind.more ? ` and ${number(kind.more)} more` : '',
    kind.messages.pending ? `; ${counted(kind.messages.pending, 'pending', 'message')}` : '',
    kind.failures ? `; ${failures(kind.failures)} since start` : ''));

const rest = n => h('tbody', {},
  line('soft', `and ${number(n)} more hosts: the command "paxoskv entity" lists them all`));

export function drawKinds({kinds, moreHosts, names}) {
  $('entities').hidden = !kinds.length;
  if (!changed('kinds', kinds, moreHosts, names)) return;
  patch($('kinds'), [head(), ...kinds.map(group), ...(moreHosts ? [rest(moreHosts)] : [])]);
}
