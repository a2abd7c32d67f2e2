// The singletons, each with the node that runs it.

import {$, h, patch, changed} from './dom.js';
import {number, breakable, spelled} from './words.js';

const head = () => h('thead', {}, h('tr', {},
  h('th', {scope: 'col'}, 'singleton'), h('th', {scope: 'col', class: 'n'}, 'node')));

const row = ({name, node}) => h('tr', {},
  h('th', {scope: 'row'}, h('bdi', {}, breakable(name))),
  h('td', {class: 'n'}, h('bdi', {title: node}, spelled(node))));

const rest = n => h('tr', {}, h('td', {class: 'soft', colspan: 2}, `and ${number(n)} more: the command "paxoskv entity --singletons" lists them all`));

export function drawSingletons({singletons, moreSingletons, names}) {
  $('singletons').hidden = !singletons.length;
  if (!changed('singletons', singletons, moreSingletons, names)) return;
  patch($('placements'), [head(), h('tbody', {}, singletons.map(row), moreSingletons ? rest(moreSingletons) : [])]);
}
