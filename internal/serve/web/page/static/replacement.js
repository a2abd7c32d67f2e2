// The last replacement of a member by another node.

import {$, h, patch, changed} from './dom.js';
import {ago, since, clock, spelled} from './words.js';

const nodes = names => names.map((name, i) => [i ? ' and ' : '', h('bdi', {title: name}, spelled(name))]);

export function drawReplacement({replacement: last, names}) {
  $('replacement').hidden = !last.epoch;
  const age = last.at ? ago(since(last.at)) : '';
  if (!last.epoch || !changed('replacement', last, age, names)) return;
  const when = last.at ? h('time', {title: clock(last.at)}, age + ' ago') : `in epoch ${last.epoch}`;
  patch($('replacement'), [h('span', {}, 'Last replacement, ', when, ': ', nodes(last.new), ' replaced ', nodes(last.old))]);
}
