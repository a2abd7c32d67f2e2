// The stored bytes by bucket, prefix and kind of entities.

import {$, h, put, text, changed} from './dom.js';
import {number, size} from './words.js';

const label = ({name, bucket}, namesBucket) => name
  ? [h('bdi', {}, name), bucket && namesBucket ? h('span', {class: 'soft'}, ' in ', h('bdi', {}, bucket)) : '']
  : h('span', {class: 'soft'}, 'other keys');

const section = (title, groups, namesBucket) => !groups?.length ? '' : h('tbody', {},
  h('tr', {}, [title, 'keys', 'size'].map((column, i) => h('th', {scope: 'col', class: i ? 'n' : null}, column))),
  groups.map(group => h('tr', {},
    h('th', {scope: 'row'}, label(group, namesBucket)),
    h('td', {class: 'n'}, number(group.keys)),
    h('td', {class: 'n'}, size(group.bytes)))));

export function drawUsage({usage}) {
  $('usage').hidden = !usage?.buckets?.length;
  if ($('usage').hidden || !changed('usage', usage)) return;
  const {buckets, prefixes, kinds} = usage;
  text('stored', size(buckets.reduce((sum, bucket) => sum + bucket.bytes, 0)) + ' stored');
  put('groups', section('bucket', buckets), section('prefix', prefixes, buckets.length > 1), section('entity kind', kinds));
}
