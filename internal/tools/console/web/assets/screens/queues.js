// Streams with their groups, lists over time, and channels.

import { failed, must, orElse, record, sum } from '../lib/api.js';
import { parse, show } from '../lib/bytes.js';
import { chart, Cursor } from '../lib/chart.js';
import { changeButton, nameField } from '../lib/dialog.js';
import { button, form, h, input } from '../lib/dom.js';
import { compact, count, duration } from '../lib/format.js';
import { actions, badge, column, data, keyLink, live, note, numbers, panel, table } from '../lib/widgets.js';
import { entryColumns, entryTime } from '../values/stream.js';
import { channels } from './channels.js';
import { databaseChooser } from './keys.js';

const maxQueues = 30;
const maxGroups = 200;
const maxPending = 1000;
const idleMillis = 5 * 60e3;

/** Returns the names of the largest keys of a type, and a remark if there are more. */
async function largest(view, type) {
  const ask = () => view.post('tree', { type, separator: ':' });
  let tree = await ask();
  while (!tree.complete && (await view.pause(0.2))) tree = await ask();
  const keysOf = (folder) => [...(folder.largest ?? []), ...(folder.children ?? []).flatMap(keysOf)];
  const names = keysOf(tree.root)
    .sort((a, b) => b.memory - a.memory)
    .slice(0, maxQueues)
    .map((key) => key.name);
  const remarks = tree.missing.map((why) => `Incomplete: ${why}`);
  if (tree.root.keys > names.length)
    remarks.push(`Showing ${names.length} large keys out of ${count(tree.root.keys)}.`);
  return { names, remark: remarks.map((text) => note(text)) };
}

async function groupsOf(view, names) {
  const replies = await view.run(
    names.flatMap((name) => [
      ['XLEN', name],
      ['XINFO', 'GROUPS', name],
    ]),
  );
  const rows = names
    .flatMap((stream, i) => {
      const isGone = failed(replies[2 * i + 1]) && replies[2 * i + 1].message.includes('no such key');
      if (isGone) return [];
      const groups = must(replies[2 * i + 1]).map(record);
      return (groups.length ? groups : [{}]).map((group) => ({ ...group, stream, length: must(replies[2 * i]) }));
    })
    .slice(0, maxGroups);
  const groups = rows.filter((row) => row.name !== undefined);
  const details = await view.run(
    groups.flatMap(({ stream, name }) => [
      ['XPENDING', stream, name, '-', '+', 1],
      ['XINFO', 'CONSUMERS', stream, name],
    ]),
  );
  groups.forEach((group, i) => {
    const [oldest] = orElse(details[2 * i], []);
    group.oldest = oldest && Math.max(Date.now() / 1000 - entryTime(oldest[0]), 0);
    group.idle = sum(orElse(details[2 * i + 1], []), (consumer) => record(consumer).idle > idleMillis);
  });
  return rows;
}

const groupTable = (view, rows) =>
  table(
    rows,
    [
      column('Stream', ({ stream }) => h('a', { href: view.href('queues', { stream }) }, data(stream, 60))),
      column(
        'Group',
        ({ stream, name }) =>
          name !== undefined && h('a', { href: view.href('queues', { stream, group: name }) }, data(name)),
        'wide',
      ),
      numbers('Length', (row) => row.length, count),
      numbers('Lag', (row) => row.lag, count),
      numbers('Pending', (row) => row.pending, count),
      numbers('Oldest pending', (row) => row.oldest, duration),
      numbers('Consumers', (row) => row.consumers, count),
      numbers('Idle over 5 min', (row) => row.idle, count),
    ],
    'There are no streams.',
  );

async function pending(view, stream, group, refresh) {
  const entries = await view.call('XPENDING', stream, group, '-', '+', maxPending);
  const rowActions = ([id, , idle]) => [
    changeButton(
      view,
      'Acknowledge',
      () => ({
        title: `Acknowledge ${id}`,
        text: 'The entry will not be delivered to this group again.',
        verb: 'Acknowledge',
        commands: () => [['XACK', stream, group, id]],
      }),
      refresh,
      'quiet',
    ),
    changeButton(
      view,
      'Claim',
      () => ({
        title: `Assign ${id} to another consumer`,
        verb: 'Claim',
        fields: [nameField('Consumer')],
        commands: (consumer) => (consumer ? [['XCLAIM', stream, group, consumer, idle, id, 'JUSTID']] : []),
        async send([command]) {
          if (!(await view.call(...command)).length) throw new Error('The entry was already claimed or acknowledged.');
        },
      }),
      refresh,
      'quiet',
    ),
  ];
  return [
    table(
      entries.toSorted((a, b) => b[3] - a[3]).slice(0, 20),
      [
        column('ID', ([id]) => data(id)),
        column('Consumer', ([, consumer]) => data(consumer), 'wide'),
        numbers('Idle', ([, , idle]) => idle / 1000, duration),
        numbers('Deliveries', ([, , , deliveries]) => deliveries, count),
        actions(rowActions),
      ],
      'Nothing is pending.',
    ),
    entries.length === maxPending && note(`Only the oldest ${count(maxPending)} pending entries were checked.`),
  ];
}

const consumers = async (view, stream, group) =>
  table((await view.call('XINFO', 'CONSUMERS', stream, group)).map(record), [
    column(
      'Consumer',
      (c) => [data(c.name), ' ', c.idle > idleMillis && c.pending > 0 && badge('stuck', 'warn')],
      'wide',
    ),
    numbers('Pending', (c) => c.pending, count),
    numbers('Idle', (c) => c.idle / 1000, duration),
  ]);

function oneStream(view, { stream, group }) {
  const tail = async () => table(await view.call('XREVRANGE', stream, '+', '-', 'COUNT', 15), entryColumns(view));
  return [
    h(
      '.bar',
      h('h1', keyLink(view, stream), group !== undefined && [' › ', data(group)]),
      h(
        '.tools',
        button('All queues', () => view.go({ stream: null, group: null })),
      ),
    ),
    panel(
      'Groups',
      live(view, async () => groupTable(view, await groupsOf(view, [stream])), 3),
    ),
    group !== undefined &&
      h(
        '.stack',
        panel(
          'Pending entries, by delivery count',
          live(view, (refresh) => pending(view, stream, group, refresh), 3),
        ),
        panel(
          'Consumers',
          live(view, () => consumers(view, stream, group), 3),
        ),
      ),
    panel('Latest entries', live(view, tail, 2)),
  ];
}

function lists(view) {
  const cursor = new Cursor();
  let found;
  let samples = [];
  return live(
    view,
    async () => {
      found ??= await largest(view, 'list');
      const lengths = (await view.run(found.names.map((name) => ['LLEN', name]))).map((n) => Number(must(n)));
      samples = [...samples.slice(-300), { time: Date.now() / 1000, lengths }];
      const rows = found.names.map((name, i) => ({ name, values: samples.map((sample) => sample.lengths[i]) }));
      const series = rows.slice(0, 6).map(({ name, values }) => ({ name: show(name, 30), values }));
      const times = samples.map((sample) => sample.time);
      return [
        rows.length > 0 &&
          chart({ title: 'List lengths since you opened this page', times, series, format: compact, cursor }),
        table(
          rows,
          [
            column('List', (row) => keyLink(view, row.name), 'wide'),
            numbers('Length', (row) => row.values.at(-1), count),
            numbers(
              'Change',
              (row) => row.values.at(-1) - row.values[0],
              (n) => (n > 0 ? '+' : '') + count(n),
            ),
          ],
          'There are no lists.',
        ),
        found.remark,
      ];
    },
    2,
  );
}

export function queues(view) {
  if (view.params.stream !== undefined) return oneStream(view, view.params);
  let found;
  const streams = async () => {
    found ??= await largest(view, 'stream');
    return [groupTable(view, await groupsOf(view, found.names)), found.remark];
  };
  const box = input('Stream name', '', { class: 'grow' });
  return [
    form(() => view.go({ stream: parse(box.value) }), box, databaseChooser(view)),
    panel('Streams', live(view, streams, 5)),
    h('.columns', panel('Lists', lists(view)), channels(view)),
  ];
}
