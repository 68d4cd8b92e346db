// What is in memory, and what is in the tier on disk?

import { keyCount } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { count, micros, size } from '../lib/format.js';
import { state } from '../lib/view.js';
import { badge, column, figures, live, meter, note, panel, table } from '../lib/widgets.js';

/** Whether the other states hurt depends on the eviction policy. The findings say that. */
const colours = { ok: 'good', failing: 'bad' };

function places(info) {
  const cold = Number(info.tier_values);
  const rows = [
    ['Memory', Math.max(keyCount(info) - cold, 0), info.used_memory, info.maxmemory],
    ['Disk', cold, info.tier_live_bytes, info.tier_capacity_bytes],
  ];
  return table(rows, [
    column('Place', ([place]) => place),
    column('Values', ([, values]) => count(values), 'number'),
    column('In use', ([, , used, limit]) => [`${size(used)} of ${size(limit)} `, meter(used / limit)], 'number'),
  ]);
}

async function tier() {
  const { info } = await state.status;
  if (!info.tier_state) return null;
  const readTime = (usec) => (Number(usec) ? micros(usec) : '–');
  return [
    figures(
      ['State', badge(info.tier_state, colours[info.tier_state])],
      ['Read p50', readTime(info.tier_read_p50_usec)],
      ['Read p99', readTime(info.tier_read_p99_usec)],
      ['Waiting clients', count(info.tier_waiting_clients)],
      ['Errors', count(info.tier_errors)],
    ),
    places(info),
    note('Idle values go to disk, and all keys stay in memory. It is normal for memory to be nearly full.'),
  ];
}

export const tierPanel = (view) =>
  panel('Tier on disk', live(view, tier, 2), h('a', { href: view.href('keys') }, 'See prefixes'));
