// Why is it slow?

import { clientList, isUnknownCommand, orElse, parts, record, sum } from '../lib/api.js';
import { commandLine } from '../lib/bytes.js';
import { h } from '../lib/dom.js';
import { compact, count, micros, percent, plural, size, time } from '../lib/format.js';
import { state } from '../lib/view.js';
import {
  clientLink,
  column,
  data,
  keyLink,
  live,
  meter,
  note,
  numbers,
  panel,
  table,
  timeWindow,
  topicLink,
} from '../lib/widgets.js';
import { downloadButton } from '../values/content.js';
import { typeName } from '../values/types.js';

const title = (name) => name.toUpperCase().replace('|', ' ');

/** Returns the rows of HISTORY COMMANDS for a server without it, from its totals. */
async function sinceStart(view) {
  const info = parts(await view.call('INFO', 'everything'), '\r\n', ':');
  const row = (command) => {
    const { calls, usec, failed_calls: errors } = parts(info[`cmdstat_${command}`]);
    return { command, calls, usec, errors, 'p99-usec': parts(info[`latency_percentiles_usec_${command}`] ?? '').p99 };
  };
  const names = Object.keys(info)
    .map((name) => /^cmdstat_(.*)/.exec(name)?.[1])
    .filter(Boolean);
  return names.map(row).sort((a, b) => b.usec - a.usec);
}

/** Sums up monitoring commands, which would fill the table of a quiet server. rows has the costliest first. */
function monitoringNote(rows, total) {
  if (!rows.length) return null;
  const usec = sum(rows, (row) => row.usec);
  const [top] = rows;
  return note(
    `Monitoring by the console and other clients took another ${micros(usec)} (${percent((100 * usec) / total)}), `,
    `including ${micros(top.usec)} for ${plural(top.calls, 'call')} to ${title(top.command)}.`,
  );
}

async function commands(view, window) {
  let remark = null;
  const rows = await view.history('COMMANDS', ...window.options).then(
    (all) => all.map(record),
    (error) => {
      if (!isUnknownCommand(error)) throw error;
      remark = note('This server keeps no history, so these are totals since startup.');
      return sinceStart(view);
    },
  );
  const total = sum(rows, (row) => row.usec);
  const isPoll = (row) => state.session.polls.includes(row.command);
  return [
    remark,
    table(
      rows.filter((row) => !isPoll(row)).slice(0, 12),
      [
        column('Command', (row) => topicLink(view, title(row.command))),
        column(
          'Share of time',
          (row) => [meter(row.usec / total, 'long'), ' ', percent((100 * row.usec) / total)],
          'wide',
        ),
        numbers('Time', (row) => row.usec, micros),
        numbers('Calls', (row) => row.calls, count),
        numbers('Mean', (row) => row.usec / row.calls, micros),
        numbers(remark ? 'p99' : 'p99 of the worst minute', (row) => Number(row['p99-usec']) || null, micros),
        numbers('Errors', (row) => row.errors, count),
        column('', (row) => h('a', { href: view.href('trace', { command: row.command }) }, 'Trace')),
      ],
      'No application commands ran in this period.',
    ),
    monitoringNote(rows.filter(isPoll), total),
  ];
}

const lengthCommands = { hash: 'HLEN', list: 'LLEN', set: 'SCARD', zset: 'ZCARD', stream: 'XLEN' };

/** Says in sentences what the worst group of the slow log has done. */
async function verdict(view, { command, cost, count: calls, total, key }) {
  const [type] = key === null ? [] : await view.run([['TYPE', key]]);
  const [length] = type in lengthCommands ? await view.run([[lengthCommands[type], key]]) : [];
  return h(
    '.finding',
    h(
      '',
      h('b', `${command} took the most time: ${micros(total)} in ${plural(calls, 'slow call')}.`),
      h(
        'p',
        cost && `Complexity: ${cost}. `,
        length > 0 && [keyLink(view, key), ` is a ${typeName(type)} of ${plural(length, 'element')}.`],
      ),
    ),
  );
}

/** Sums up the console's own monitoring commands, which would distract from the application's. */
function pollNote(groups, format) {
  const describe = (group) => `${group.command} (${plural(group.count, 'call')}, up to ${format(group.worst)})`;
  return groups.length > 0 && note(`The console's own monitoring was also logged: ${groups.map(describe).join(', ')}.`);
}

async function log(view, window, kind, setting) {
  const { info } = await state.status;
  const now = Math.floor(info.server_time_usec / 1e6 || Date.now() / 1000);
  const span = { from: (window.until ?? now) - window.last, to: window.until ?? Number.MAX_SAFE_INTEGER };
  const all = await view.post('slowlog', { kind, ...span });
  const groups = all.filter((group) => !group.poll);
  const format = kind === 'slow' ? micros : size;
  const polls = pollNote(
    all.filter((group) => group.poll),
    format,
  );
  if (!groups.length) {
    const [, threshold] = orElse((await view.run([['CONFIG', 'GET', setting]]))[0], []);
    const empty = note(
      'No application commands were logged in this period. ',
      topicLink(view, setting),
      ` is ${threshold < 0 ? 'off' : format(threshold)}.`,
    );
    return [empty, polls];
  }
  // The log has no users, but the client may still be there.
  const clients = clientList(orElse((await view.run([['CLIENT', 'LIST']]))[0], ''));
  const line = (group) => commandLine(group.line);
  return [
    kind === 'slow' && (await verdict(view, groups[0])),
    table(groups, [
      column('Command', (group) => h('span.data', group.command)),
      column(
        'Keys',
        ({ key, pattern }) => key !== null && h('a', { href: view.href('keys', { key }) }, data(pattern, 40)),
      ),
      column('Worst call', (group) => h('span.data.muted', { title: line(group) }, line(group)), 'wide'),
      column('Client', (group) => clientLink(view, group.name, group.addr)),
      column('User', (group) => data(clients.find((c) => c.addr === group.addr)?.user)),
      numbers('Calls', (group) => group.count, count),
      numbers('Worst', (group) => group.worst, format),
      numbers('Total', (group) => group.total, format),
      numbers('Last', (group) => group.last, time),
    ]),
    polls,
  ];
}

const keyColumns = (view) => [
  column('Key', (row) => keyLink(view, row.key, row.db), 'wide'),
  column('Type', (row) => typeName(row.type)),
];

/** Other servers lack these commands, or have a different command of the same name, such as HOTKEYS in Redis 8.8. */
async function onlyOnSigrun(view, load, advice) {
  const { version } = await state.status;
  const isOther = version && !version.startsWith('Sigrun');
  return isOther ? note(`This list is available only on Sigrun. On ${version}, ${advice}.`) : load(view);
}

const hotKeys = async (view) => [
  table(
    (await view.call('HOTKEYS')).map(record),
    [
      ...keyColumns(view),
      numbers('Calls/s', (row) => row['calls-per-second'] - row.error, compact),
      numbers('Writes', (row) => row['writes-percent'], percent),
    ],
    'No hot keys in the last two minutes.',
  ),
  note('Rates are estimated from samples. When traffic is spread evenly, arbitrary keys appear with similar rates.'),
];

const bigKeys = async (view) =>
  table(
    (await view.call('BIGKEYS')).map(record),
    [
      ...keyColumns(view),
      numbers('Length', (row) => row.elements, count),
      numbers((await state.status).info.tier_state ? 'Size in memory or on disk' : 'Memory', (row) => row.memory, size),
    ],
    'The background scan has not found any big keys yet.',
  );

const latencyEvents = async (view) =>
  table(
    await view.call('LATENCY', 'LATEST'),
    [
      column('Event', ([name]) => name, 'wide'),
      numbers('Last', ([, at]) => at, time),
      numbers('Duration', ([, , latest]) => latest * 1000, micros),
      numbers('Worst', ([, , , worst]) => worst * 1000, micros),
    ],
    ['None. The server records latency events only if ', topicLink(view, 'latency-monitor-threshold'), ' is set.'],
  );

const stopCauses = {
  script: 'scripts',
  transaction: 'transactions',
  command: 'single commands',
  report: 'reports such as INFO',
  server: "the server's own work",
};

async function stops(view) {
  const info = parts(await view.call('INFO', 'sigrun'), '\r\n', ':');
  const stoppers = Object.keys(info)
    .filter((name) => name.startsWith('sigrun_stopper'))
    .map((name) => parts(info[name]))
    .filter((row) => row.cause !== 'report');
  const totals = Object.entries(stopCauses).map(
    ([cause, words]) => `${count(Number(info[`sigrun_stops_by_${cause}`]))} by ${words}`,
  );
  const who = ({ cause, name }) =>
    cause === 'script' ? h('span.data', `Script ${name}`) : topicLink(view, title(name));
  return [
    table(
      stoppers.slice(0, 12),
      [
        column('Cause', (row) => [who(row), row.cause === 'transaction' && ' in a transaction']),
        column('Why', (row) => row.why ?? '', 'wide'),
        numbers('Stops', (row) => Number(row.stops), count),
        numbers('Time', (row) => Number(row.usec), micros),
      ],
      'No script, transaction or command has needed the whole server.',
    ),
    note(`No other core runs a command during a stop. Since the counters were reset: ${totals.join(', ')}.`),
  ];
}

export function slow(view) {
  const window = timeWindow(view);
  const section = (name, load, ...args) =>
    panel(
      name,
      live(view, () => load(view, ...args), 10),
    );
  const bundle = downloadButton('Support bundle', 'sigrun-support.zip', () => view.request('bundle'));
  return [
    h('.bar', h('h1', 'Why is it slow?'), h('.tools', window.control, bundle)),
    section('Slow commands and scripts', log, window, 'slow', 'slowlog-log-slower-than'),
    section('Time by command', commands, window),
    section('What stops all cores', onlyOnSigrun, stops, 'one thread runs all commands'),
    h(
      '.columns',
      section('Hot keys', onlyOnSigrun, hotKeys, 'run sigrun cli --hotkeys, which needs an LFU eviction policy'),
      section('Big keys', onlyOnSigrun, bigKeys, 'run sigrun cli --bigkeys'),
    ),
    section('Large replies', log, window, 'large-reply', 'commandlog-reply-larger-than'),
    section('Large requests', log, window, 'large-request', 'commandlog-request-larger-than'),
    section('Latency events', latencyEvents),
  ];
}
