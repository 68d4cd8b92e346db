// One picture of replicas, Sentinels, a cluster, a quorum group or a cluster of groups.

import { record, sum } from '../lib/api.js';
import { button, h } from '../lib/dom.js';
import { compact, count, duration, plural, size, time } from '../lib/format.js';
import { listen } from '../lib/listen.js';
import { badge, column, data, eventTable, live, meter, note, panel, problem, table } from '../lib/widgets.js';
import { failOver, helloChannel } from './failover.js';

const kinds = {
  replication: 'Replication',
  sentinel: 'Sentinel',
  cluster: 'Cluster',
  quorum: 'Quorum group',
  shards: 'Cluster of groups',
};
const slotCount = 16384;
const timelineEvents = ['start', 'role', 'full-sync', 'unreplicated-writes'];

/** How many nodes are asked for their events. */
const maxHistories = 30;

async function eventsOf(view, { kind, nodes }) {
  const keepsHistory = (n) => n.asked && n.role !== 'sentinel' && n.version.startsWith('Sigrun');
  const keepers = nodes.filter(keepsHistory).slice(0, maxHistories);
  const ask = async ({ addr }) => {
    const events = await view.child({ node: kind === 'quorum' ? null : addr, db: 0 }).call('HISTORY', 'EVENTS');
    return events.map((e) => ({ ...record(e), node: addr })).filter((e) => timelineEvents.includes(e.event));
  };
  const results = await Promise.allSettled(keepers.map(ask));
  return { events: results.flatMap((r) => r.value ?? []), error: results.find((r) => r.reason)?.reason };
}

function lastSync(node, events) {
  const prefix = `${node.announced || node.addr}: `;
  const sync = events.findLast(
    (e) => e.event === 'full-sync' && e.node === node.primary && e.detail.startsWith(prefix),
  );
  return sync && h('p.muted', `Full sync at ${time(sync.time)}: ${sync.detail.slice(prefix.length)}.`);
}

function card({ view, topology, events, refresh }, node) {
  const inGroup = ['quorum', 'shards'].includes(topology.kind);
  const isLinked = !inGroup || (node.shard && node.asked);
  const role = inGroup ? { primary: 'leader', replica: 'follower' }[node.role] : node.role;
  const slots = sum(node.slots ?? [], ([first, last]) => last - first + 1);
  const troubles = [node.problem, !node.unconfirmed && node.error].filter(Boolean);
  const isHealthyReplica = node.role === 'replica' && !troubles.length;
  const failOverHere = async () => (await failOver(view, topology, node)) && refresh();
  return h(
    `article.card.${troubles.length ? 'bad' : ''}`,
    { 'aria-label': node.addr },
    h(
      'header',
      h(isLinked ? 'a.data' : 'b.data', { href: view.href('overview', { node: node.addr }) }, node.addr),
      badge(role, node.role === 'primary' ? 'accent' : ''),
      h('span.muted', node.version),
    ),
    node.asked &&
      h(
        'p',
        `${plural(node.keys, 'key')} · ${compact(node.ops)} ops/s · ${size(node.memory)}`,
        slots > 0 && !node.shard && ` · ${plural(slots, 'slot')}`,
      ),
    isHealthyReplica && h('p', `${size(node.lagBytes)} behind · last seen ${duration(node.lagSeconds)} ago`),
    lastSync(node, events),
    node.migrations?.map((text) => h('p.c33', text)),
    troubles.map((text) => h('p.c31', text)),
    isHealthyReplica && button('Fail over…', failOverHere, 'link'),
  );
}

/** Draws each primary with its replicas beside it. Nodes that follow each other in a circle appear once too. */
function branches(context, servers) {
  const drawn = new Set();
  const branch = (node) => {
    if (drawn.has(node)) return null;
    drawn.add(node);
    const replicas = servers
      .filter((other) => other.primary === node.addr)
      .map(branch)
      .filter(Boolean);
    return h('.branch', card(context, node), replicas.length > 0 && h('.replicas', replicas));
  };
  return [...servers.filter((node) => !node.primary), ...servers].map(branch);
}

function slotBar(nodes) {
  const owners = nodes.filter((node) => node.slots);
  const name = (node) => (node.shard ? `Shard ${node.shard}` : node.addr);
  const share = (slots) => `${(100 * slots) / slotCount}%`;
  const ranges = (node, i) =>
    node.slots.map(([first, last]) =>
      h(`i.s${i % 6}`, {
        title: `${first}–${last}: ${name(node)}`,
        style: { left: share(first), width: share(last - first + 1) },
      }),
    );
  return [
    h('.slots', { role: 'img', 'aria-label': 'Slot owners' }, owners.map(ranges)),
    h(
      '.legend',
      owners.map((node, i) => h('span', h(`i.s${i % 6}`), name(node))),
    ),
  ];
}

/** Says how far the slots of a cluster of groups are from their goals, and what holds them up. */
function moves({ slotsToMove, pausedMs, move, lastError }) {
  return [
    slotsToMove > 0 && h('p', h('b', `${plural(slotsToMove, 'slot')} left to move`)),
    move && h('p.c33', `Moving from shard ${move.source} to shard ${move.target}: slots ${move.slots}.`),
    pausedMs > 0 && h('p.c33', `No move starts for the next ${duration(pausedMs / 1000)}.`),
    lastError && h('p.c31', `The last move failed, and will be repeated: ${lastError}.`),
  ];
}

const shardStates = { active: 'good', down: 'bad', recovering: 'bad' };

function shardPanel(context, { id, state, slots, goal, problem: trouble }) {
  const members = context.topology.nodes.filter((node) => node.shard === id);
  const progress = slots !== goal && [` now, ${count(goal)} after the moves `, slots < goal && meter(slots / goal)];
  return panel(
    id === 1 ? 'Shard 1 (coordinator)' : `Shard ${id}`,
    h('.picture', trouble && h('p.c31', trouble), branches(context, members)),
    h('span.muted', plural(slots, 'slot'), progress),
    badge(state, shardStates[state] ?? 'warn'),
  );
}

function sentinelTable(sentinels) {
  const rows = sentinels.flatMap((node) => (node.views ?? [{}]).map((opinion) => ({ node, ...opinion })));
  const verdict = (row) => {
    const troubles = [row.disagrees && 'disagrees', row.down && 'sees the primary down', row.problem, row.node.error];
    return troubles.some(Boolean)
      ? troubles.filter(Boolean).map((text) => [badge(text, 'bad'), ' '])
      : badge('agrees', 'good');
  };
  return table(rows, [
    column('Sentinel', (row) => data(row.node.addr)),
    column('Monitors', (row) => row.name),
    column('Primary', (row) => data(row.primary)),
    column('Quorum', (row) => count(row.quorum), 'number'),
    column('Epoch', (row) => count(row.epoch), 'number'),
    column('View', verdict, 'wide'),
  ]);
}

/** A server knows its Sentinels only from their hellos. Any client can forge those, so none of them is dialled. */
async function overheardSentinels(view) {
  const [reply] = await view.run([['PUBSUB', 'NUMSUB', helloChannel]]);
  if (!(reply[1] > 0) || (await view.post('topology')).kind !== 'replication') return null;
  const listener = view.child();
  const heard = new Map();
  setTimeout(() => listener.end(), 3000); // each Sentinel says hello every two seconds
  try {
    for await (const messages of listen(listener, 'channel', helloChannel)) {
      for (const [host, port, , , name, primaryHost, primaryPort, epoch] of messages.map((m) => m.message.split(','))) {
        heard.set(`${host}:${port}`, { name, epoch, primary: `${primaryHost}:${primaryPort}` });
      }
    }
  } catch (error) {
    if (!listener.signal.aborted) throw error;
  }
  const holders = (primary) => sum([...heard.values()], (other) => other.primary === primary);
  const sentinels = [...heard].map(([addr, opinion]) => ({
    addr,
    views: [{ ...opinion, disagrees: 2 * holders(opinion.primary) <= heard.size }],
  }));
  return panel('Sentinels', [
    sentinelTable(sentinels),
    note('To see the quorum or start a failover, connect the console to one of these Sentinels.'),
  ]);
}

/** Offers to sign in to the nodes that have only announced themselves. */
function unconfirmed(view, nodes, refresh) {
  const confirm = ({ addr }) =>
    button(`Sign in to ${addr}`, () => view.post('confirm', { nodes: [addr] }).then(refresh, refresh));
  const buttons = nodes.filter((node) => node.unconfirmed).map(confirm);
  const warning = 'Signing in sends your password to the node. Check that each address is one of your servers.';
  return buttons.length > 0 && panel('Unconfirmed nodes', [note(warning), h('p', buttons)]);
}

async function picture(view, refresh) {
  const topology = await view.post('topology');
  const { kind, state, nodes, shards } = topology;
  const { events, error } = await eventsOf(view, topology);
  const sentinels = nodes.filter((node) => node.role === 'sentinel');
  const servers = nodes.filter((node) => node.role !== 'sentinel');
  const context = { view, topology, events, refresh };
  const drawing = shards ? moves(shards) : branches(context, servers);
  return h(
    '.stack',
    unconfirmed(view, nodes, refresh),
    panel(
      kinds[kind],
      [
        topology.problem && problem(new Error(topology.problem)),
        h('.picture', (kind === 'cluster' || shards) && slotBar(nodes), drawing),
        nodes.length === 1 && kind === 'replication' && note('This server has no replica, so it cannot fail over.'),
      ],
      state && badge(state, state === 'ok' ? 'good' : 'bad'),
    ),
    shards?.shards.map((shard) => shardPanel(context, shard)),
    sentinels.length > 0 && panel('Sentinels', sentinelTable(sentinels)),
    panel('Events on Sigrun nodes', [error && problem(error), eventTable(events)]),
  );
}

export const topology = (view) => [
  live(view, (refresh) => picture(view, refresh), 3),
  live(view, () => overheardSentinels(view), 15),
];
