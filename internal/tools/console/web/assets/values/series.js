import { record } from '../lib/api.js';
import { chart } from '../lib/chart.js';
import { checkedField, numberField } from '../lib/dialog.js';
import { h, select } from '../lib/dom.js';
import { duration, plural, time } from '../lib/format.js';
import { actions, column, data, keyLink, live, note } from '../lib/widgets.js';
import { pages } from './pages.js';
import { fieldList } from './stream.js';

/** How many points a chart has at most. The server aggregates to that. */
const points = 300;

const spans = [
  ['', 'All'],
  [3600e3, 'Last hour'],
  [86400e3, 'Last day'],
  [7 * 86400e3, 'Last week'],
];

async function plot(key, info, span) {
  const last = Number(info.lastTimestamp);
  const first = span ? Math.max(info.firstTimestamp, last - span) : Number(info.firstTimestamp);
  const bucket = Math.ceil((last - first + 1) / points);
  const isRaw = info.totalSamples <= points;
  const names = isRaw ? ['value'] : ['avg', 'max', 'min'];
  const range = (name) => key.call('TS.RANGE', first, last, ...(isRaw ? [] : ['AGGREGATION', name, bucket]));
  const ranges = await Promise.all(names.map(range));
  if (!ranges[0].length) return note('There are no samples.');
  return chart({
    title: isRaw ? 'Samples' : `In buckets of ${duration(bucket / 1000)}`,
    times: ranges[0].map(([at]) => at / 1000),
    series: names.map((name, i) => ({ name, values: ranges[i].map(([, value]) => Number(value)) })),
    format: (n) => String(Number(n?.toPrecision(5))),
    fromZero: false,
  });
}

export async function timeSeries(key, kept) {
  const { view, name } = key;
  const info = record(await key.call('TS.INFO'));
  const picture = live(view, () => plot(key, info, Number(kept.span)));
  const zoom = (span) => {
    kept.span = span;
    picture.refresh();
  };
  const samples = pages(view, kept, {
    total: plural(info.totalSamples, 'sample'),
    searchable: false,
    async fetch(until = '+', text, size) {
      const rows = await key.call('TS.REVRANGE', '-', until, 'COUNT', size + 1);
      return { rows: rows.slice(0, size), next: rows[size]?.[0] ?? null };
    },
    columns: [
      column('Timestamp', ([at]) => data(at)),
      column('Time', ([at]) => time(at / 1000), 'wide'),
      column('Value', ([, value]) => data(value), 'number'),
      actions(([at]) => key.remove([['TS.DEL', name, at, at]])),
    ],
    tools: key.button('Add', () => ({
      fields: [numberField('Value'), checkedField('Timestamp', '*', /^(\*|\d+)$/, 'in milliseconds, or * for now')],
      commands: (value, at) => [['TS.ADD', name, at, value, 'ON_DUPLICATE', 'BLOCK']],
    })),
  });
  return [
    h(
      '.bar',
      fieldList(view, info.labels.flat()),
      info.retentionTime > 0 && h('span.muted', `retention ${duration(info.retentionTime / 1000)}`),
      info.rules.map(([target, bucket, how]) =>
        h('span', `${how} per ${duration(bucket / 1000)} → `, keyLink(view, target)),
      ),
      h('.tools', select('Time range', spans, kept.span, zoom)),
    ),
    picture,
    samples,
  ];
}
