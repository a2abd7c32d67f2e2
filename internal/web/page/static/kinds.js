// The kinds of entities: their activity, their problems and their hosts.

import {$, h, patch, changed} from './dom.js';
import {number, perSecond, ago, breakable, spelled} from './words.js';

const columns = [
  ['running', 'Running entities'],
  ['requests/s', 'Finished calls, casts, messages and alarms'],
  ['failed/s', 'Failed requests and starts, without the errors that the application declares'],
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

const messages = (n, state) => `${number(n)} ${state} ${n === 1 ? 'message' : 'messages'}`;

const backlog = (n, state, ageMs) =>
  line('problem', h('b', {}, messages(n, state)), `, due for ${n === 1 ? '' : 'up to '}${ago(ageMs)}`);

const longCallback = ({id, method, node, ageMs}) => line('problem',
  h('b', {}, `Blocked for ${ago(ageMs)}`), ' in ', h('code', {}, method), ' on ', nodeName(node),
  h('span', {class: 'id', title: id}, 'id ', h('code', {}, id)));

function problems({oldest, recentFailures, stranded, messages: {failing, failingMs, late, lateMs}}) {
  return [
    oldest && longCallback(oldest),
    recentFailures && line('problem', h('b', {}, failures(recentFailures)), ' seen in the last 5\u00a0min'),
    stranded && line('problem', h('b', {}, `${number(stranded)} stranded`), ': no host can run them'),
    failing && backlog(failing, 'failing', failingMs),
    late && backlog(late, 'late', lateMs),
  ].filter(Boolean);
}

const group = kind => h('tbody', {},
  h('tr', {},
    h('th', {scope: 'rowgroup'}, h('bdi', {}, breakable(kind.name))),
    figure(kind.running, number), figure(kind.requests, perSecond), figure(kind.failed, perSecond)),
  problems(kind),
  line('hosts soft', kind.hosts.length ? 'on ' : 'no hosts', kind.hosts.map(host),
    kind.more ? ` and ${number(kind.more)} more` : '',
    kind.messages.pending ? `; ${messages(kind.messages.pending, 'pending')}` : '',
    kind.failures ? `; ${failures(kind.failures)} since start` : ''));

const rest = n => h('tbody', {},
  line('soft', `and ${number(n)} more hosts: the command "paxoskv entity" lists them all`));

export function drawKinds({kinds, moreHosts, names}) {
  $('entities').hidden = !kinds.length;
  if (!changed('kinds', kinds, moreHosts, names)) return;
  patch($('kinds'), [head(), ...kinds.map(group), ...(moreHosts ? [rest(moreHosts)] : [])]);
}
