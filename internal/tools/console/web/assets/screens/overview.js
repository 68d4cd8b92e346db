// Is the server well, and was it last night?

import { failed, isUnknownCommand, keyCount, must, orElse, parts, record } from '../lib/api.js';
import { chart, Cursor } from '../lib/chart.js';
import { h } from '../lib/dom.js';
import { compact, count, duration, micros, percent, size } from '../lib/format.js';
import { state } from '../lib/view.js';
import { badge, column, eventTable, figures, live, note, numbers, panel, table, timeWindow } from '../lib/widgets.js';
import { clusterReport, clusterTotals, nodePanel, queryable } from './cluster.js';
import { isSharded } from './header.js';
import { tierPanel } from './tier.js';
import { usagePanels } from './usage.js';

const levels = [
  ['note', ''],
  ['warning', 'warn'],
  ['critical', 'bad'],
];

/** nodes names the cluster nodes that have the finding. Its link leads to the first. */
export function finding(view, { level, text, evidence, link, nodes = [] }) {
  const [screen, query] = link.split('?');
  const href = view.href(screen, {
    node: nodes[0] ?? view.params.node,
    ...Object.fromEntries(new URLSearchParams(query)),
  });
  const leadsElsewhere = screen !== '' && screen !== view.screen;
  return h(
    '.finding',
    badge(...levels[level]),
    h('', h('b', text), h('p', evidence), nodes.length > 0 && h('p', `On ${nodes.join(', ')}`)),
    leadsElsewhere && h('a', { href }, `See ${screen === 'slow' ? 'commands' : screen}`),
  );
}

function findings(view, report) {
  return [
    report.findings.map((f) => finding(view, f)),
    !report.findings.length && h('.finding', badge('healthy', 'good'), h('b', 'No problems found.')),
    report.unchecked.map((why) => note(`Not checked: ${why}`)),
  ];
}

async function summary() {
  const { info } = await state.status;
  if (!info.used_memory) return null;
  const lookups = Number(info.keyspace_hits) + Number(info.keyspace_misses);
  return figures(
    ['Keys', count(keyCount(info))],
    ['Memory', size(info.used_memory)],
    ['Clients', count(info.connected_clients)],
    ['Hit rate', percent((100 * info.keyspace_hits) / lookups)],
    info.quorum_state
      ? ['Voters up', `${info.quorum_voters_up} of ${info.quorum_voters}`]
      : ['Replicas', count(info.connected_slaves)],
    ['Uptime', duration(info.uptime_in_seconds)],
  );
}

/** The accounts of the server's memory. Only Sigrun reports them. */
async function memoryAccounts(view) {
  const info = parts(await view.call('INFO', 'sigrun'), '\r\n', ':');
  const accounts = Object.keys(info).flatMap((field) => field.match(/^sigrun_memory_([a-z]+)_bytes$/)?.[1] ?? []);
  const field = (suffix) => (account) => Number(info[`sigrun_memory_${account}_${suffix}`]);
  const columns = [
    column('Account', (account) => account),
    numbers('In use', field('bytes'), (bytes) => size(bytes)),
    numbers('Limit', field('limit_bytes'), (bytes) => (bytes ? size(bytes) : 'shared')),
  ];
  return table(accounts, columns, 'This server does not report them.');
}

/** Each chart has a title, a format, and the metrics of HISTORY with their names in the legend. */
const charts = [
  ['Commands per second', compact, { all: 'all', reads: 'reads', writes: 'writes', other: 'other', errors: 'errors' }],
  ['Command latency', micros, { 'p99-usec': 'p99', 'p50-usec': 'p50' }],
  [
    'Memory',
    size,
    { 'memory-data': 'data', 'memory-clients': 'clients', 'memory-replication': 'replication', free: 'free' },
  ],
  ['Hit rate', percent, { 'hit-rate': 'of lookups' }],
  ['Keys', compact, { keys: 'in all databases' }],
  ['Keys removed per second', compact, { expired: 'expired', evicted: 'evicted' }],
  ['Clients', compact, { clients: 'connected', blocked: 'blocked', connections: 'new per second' }],
  ['Network traffic per second', size, { 'net-out': 'out', 'net-in': 'in' }],
  ['CPU (100% is one core)', percent, { cpu: 'process', 'busiest-loop': 'busiest thread' }],
];

/** Returns the metrics that can be had without HISTORY, from the samples of INFO that this page has taken. */
function fromSamples(samples) {
  const seconds = (info) => info.server_time_usec / 1e6;
  const gauge = (read) => samples.slice(1).map(read).map(Number);
  const field = (name) => gauge((info) => info[name]);
  const rate = (name) =>
    gauge((info, i) => Math.max(info[name] - samples[i][name], 0) / (seconds(info) - seconds(samples[i])));
  const system = rate('used_cpu_sys');
  return {
    time: gauge(seconds),
    keys: gauge(keyCount),
    all: rate('total_commands_processed'),
    errors: rate('total_error_replies'),
    hits: rate('keyspace_hits'),
    misses: rate('keyspace_misses'),
    expired: rate('expired_keys'),
    evicted: rate('evicted_keys'),
    connections: rate('total_connections_received'),
    cpu: rate('used_cpu_user').map((user, i) => 100 * (user + system[i])),
    clients: field('connected_clients'),
    blocked: field('blocked_clients'),
    memory: field('used_memory'),
    'memory-data': field('used_memory_dataset'),
    'memory-clients': field('mem_clients_normal'),
    'net-in': rate('total_net_input_bytes'),
    'net-out': rate('total_net_output_bytes'),
  };
}

function fromHistory(reply) {
  const columns = Object.entries(record(reply));
  return Object.fromEntries(columns.map(([name, values]) => [name, values.map((value) => Number(value ?? NaN))]));
}

async function history(view, window, cursor) {
  const ask = (what) => view.history(what, ...window.options).catch((error) => error);
  const [reply, events] = await Promise.all([ask('METRICS'), ask('EVENTS')]);
  const limit = Number((await state.status).info.maxmemory);
  const keepsNone = failed(reply) && isUnknownCommand(reply);
  const metrics = keepsNone ? fromSamples(state.samples) : fromHistory(must(reply));
  if (metrics.time.length < 2) return note('There are no samples for this period yet.');
  metrics['hit-rate'] = metrics.hits.map((hits, i) => (100 * hits) / (hits + metrics.misses[i]));
  if (limit) metrics.free = metrics.memory.map((used) => Math.max(limit - used, 0));

  const marks = orElse(events, [])
    .map(record)
    .map((e) => ({ time: Number(e.time), text: e.event }));
  const onpick = (time) => location.assign(view.href('slow', { until: Math.round(time) + 300 }));
  const draw = ([title, format, names]) => {
    const series = Object.entries(names).map(([metric, name]) => ({ name, values: metrics[metric] }));
    const known = series.filter((s) => s.values);
    return known.length > 0 && chart({ title, format, times: metrics.time, series: known, marks, cursor, onpick });
  };
  return [
    h('.charts', charts.map(draw)),
    note(
      keepsNone
        ? 'This server keeps no history, so the charts begin when you open the page.'
        : 'Dashed lines mark events. Click a time to see which commands ran then.',
    ),
  ];
}

async function wholeCluster(view) {
  const topology = await view.post('topology');
  const report = await clusterReport(view, queryable(topology));
  return h(
    '.stack',
    clusterTotals(topology),
    panel('Findings on all nodes', findings(view, report)),
    nodePanel(view, topology),
  );
}

async function isInCluster(view) {
  const status = await state.status;
  if (status.mode) return isSharded(status);
  // The chosen node is down, but other nodes may answer.
  const topology = await view.post('topology').catch(() => ({}));
  return ['cluster', 'shards'].includes(topology.kind);
}

/** The top of the screen: the whole cluster if there is one, and the chosen node. */
async function health(view) {
  const inCluster = await isInCluster(view);
  const ofNode = live(view, summary, 2);
  const tier = (await state.status).info.tier_state && tierPanel(view);
  if (inCluster) {
    const ofCluster = live(view, () => wholeCluster(view), 10);
    return h('.stack', h('h1', 'Cluster'), ofCluster, h('h1', `Node ${view.node}`), ofNode, tier);
  }
  const found = live(view, async () => findings(view, await view.post('findings')), 10);
  return h('.stack', ofNode, panel('Findings', found), tier);
}

export function overview(view) {
  const window = timeWindow(view);
  const cursor = new Cursor();
  const accounts = () => memoryAccounts(view);
  const events = async () => eventTable((await view.history('EVENTS', ...window.options)).map(record));
  return [
    live(view, () => health(view)),
    panel(
      'History',
      live(view, () => history(view, window, cursor), window.last > 600 ? 30 : 3),
      window.control,
    ),
    usagePanels(view),
    panel('Memory accounts', live(view, accounts, 10)),
    panel('Events', live(view, events, 10)),
  ];
}
