// A planned failover, with checks before it.

import { fromText } from '../lib/bytes.js';
import { perform } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { size } from '../lib/format.js';
import { badge } from '../lib/widgets.js';

export const helloChannel = '__sentinel__:hello';

const maxLagBytes = 16 << 20;
const maxLagSeconds = 5;

const hostAndPort = (node) => /^\[?(.*?)]?:(\d+)$/.exec(node.announced || node.addr)?.slice(1) ?? [];

/** Each returns the node that takes the command, the command, further checks, and what clients will see. */
const plans = {
  async replication(view, topology, replica, primary) {
    const watchers = await view
      .child({ node: primary.addr })
      .call('PUBSUB', 'NUMSUB', helloChannel)
      .catch(() => []);
    return {
      node: primary.addr,
      command: ['FAILOVER', 'TO', ...hostAndPort(replica), 'TIMEOUT', 10_000],
      checks: [[watchers[1] === '0', 'No Sentinel monitors the primary. If one does, fail over through it.']],
      effect: 'Writes pause until the replica has caught up. You must then point your clients to the new primary.',
    };
  },
  quorum: (view, topology, replica) => ({
    node: view.node,
    command: ['FAILOVER', 'TO', ...hostAndPort(replica)],
    checks: [[topology.state !== 'no-leader', 'The group has a leader.']],
    effect: 'All connections close, and clients must reconnect.',
  }),
  shards: (view, topology, replica) => ({
    node: replica.addr, // its port leads to the leader of its own shard
    command: ['FAILOVER', 'TO', ...hostAndPort(replica)],
    checks: [],
    effect: `All connections to shard ${replica.shard} close. If its slots are moving, that move is repeated.`,
  }),
  cluster: (view, topology, replica, primary) => ({
    node: replica.addr,
    command: ['CLUSTER', 'FAILOVER'],
    checks: [
      [topology.state === 'ok', 'The cluster is up.'],
      [topology.nodes.every((node) => !node.migrations), 'No slots are moving.'],
    ],
    effect: `Writes on ${primary.addr} pause briefly, and its clients are then redirected.`,
  }),
  sentinel(view, topology, replica, primary) {
    const views = topology.nodes.flatMap(
      (node) => node.views?.map((opinion) => ({ ...opinion, node: node.addr })) ?? [],
    );
    const { node, name = '' } =
      views.find((opinion) => [primary.addr, primary.announced].includes(opinion.primary)) ?? {};
    const opinions = views.filter((opinion) => opinion.name === name);
    return {
      node,
      command: ['SENTINEL', 'FAILOVER', fromText(name)],
      checks: [[node && opinions.every((o) => !o.disagrees && !o.problem), 'The Sentinels agree and have a quorum.']],
      effect: 'The Sentinel chooses the best replica, which may not be the one you selected.',
    };
  },
};

/** Returns whether a failover has begun. */
export async function failOver(view, topology, replica) {
  const primary = topology.nodes.find((node) => node.addr === replica.primary) ?? {};
  const plan = await plans[topology.kind](view, topology, replica, primary);
  const isWell = (node) => !node.error && !node.problem;
  const checks = [
    [primary.role === 'primary' && isWell(primary), 'The primary is up.'],
    [isWell(replica), 'The replica is up and connected to the primary.'],
    [
      replica.lagBytes <= maxLagBytes && replica.lagSeconds <= maxLagSeconds,
      `Replication lag is low (${size(replica.lagBytes)}).`,
    ],
    ...plan.checks,
  ];
  return perform(view.child({ node: plan.node, db: 0 }), {
    title: `Fail over from ${primary.addr ?? 'the primary'}`,
    text: [
      checks.map(([holds, text]) => h('p', holds ? badge('yes', 'good') : badge('no', 'bad'), ' ', text)),
      h('p', plan.effect),
    ],
    verb: 'Fail over',
    danger: true,
    confirm: true,
    commands() {
      if (checks.some(([holds]) => !holds)) throw new Error('A check has failed. To force a failover, use the prompt.');
      return [plan.command];
    },
  });
}
