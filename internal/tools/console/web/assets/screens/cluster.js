// The part of the Overview that covers all nodes of a cluster.

import { sum } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { compact, count, size } from '../lib/format.js';
import { badge, column, data, figures, note, numbers, panel, table } from '../lib/widgets.js';

const [warning, critical] = [1, 2];

/** Returns the nodes that have figures of their own. In a cluster of groups that is one member of each shard. */
export function queryable({ kind, nodes }) {
  if (kind !== 'shards') return nodes;
  const speaker = (members) => members.find((n) => n.asked) ?? members.find((n) => n.role === 'primary') ?? members[0];
  return [...Map.groupBy(nodes, (node) => node.shard).values()].map(speaker);
}

/** Returns the reports of all nodes as one. Each finding lists the nodes that have it. */
export async function clusterReport(view, nodes) {
  const unchecked = [];
  const examine = async ({ addr, asked, error, problem }) => {
    const level = problem ? critical : warning; // without a problem, only the console may be cut off
    const silence = (evidence) => ({ level, text: `The console cannot query ${addr}.`, evidence, link: 'topology' });
    if (!asked) return silence(error);
    const report = await view.post('findings', { node: addr }).catch((failure) => failure);
    if (!report.findings) return silence(problem || report.message);
    unchecked.push(...report.unchecked);
    return report.findings.map((f) => ({ ...f, node: addr }));
  };
  const all = (await Promise.all(nodes.map(examine))).flat();
  const groups = [...Map.groupBy(all, (f) => f.text + f.evidence).values()];
  const findings = groups.map((same) => ({ ...same[0], nodes: same.flatMap((f) => f.node ?? []) }));
  return { findings: findings.sort((a, b) => b.level - a.level), unchecked: [...new Set(unchecked)] };
}

/** In a cluster of groups, the totals are those of the leaders. */
export function clusterTotals(topology) {
  const { nodes } = topology;
  const isPrimary = (node) => node.role === 'primary';
  const counts = (node) => node.asked && (!node.shard || isPrimary(node));
  const missing = queryable(topology).filter((node) => !counts(node));
  const names = missing.map((node) => (node.shard ? `shard ${node.shard}` : node.addr));
  const total = (field, of = nodes) => sum(of.filter(counts), (node) => node[field]);
  return [
    figures(
      ['Keys on all primaries', count(total('keys', nodes.filter(isPrimary)))],
      ['Total memory', size(total('memory'))],
      ['Total ops/s', compact(total('ops'))],
      ['Total clients', count(total('clients'))],
      ['Nodes responding', `${nodes.filter((node) => node.reachable).length} of ${nodes.length}`],
    ),
    missing.length > 0 && note(`These totals are partial. They do not include ${names.join(', ')}.`),
  ];
}

function describeRole({ role, primary, shard }) {
  if (shard) return `${role === 'primary' ? 'leader' : 'member'} of shard ${shard}`;
  return primary ? `replica of ${primary}` : role;
}

export function nodePanel(view, { nodes, state }) {
  const metric = (title, field, format) => numbers(title, (node) => (node.asked ? node[field] : null), format);
  const status = ({ problem, error }) => (problem || error ? h('span.bad', problem || error) : badge('up', 'good'));
  const isLinked = ({ shard, asked }) => !shard || asked; // the port of a follower leads to its leader
  const link = ({ addr }) => h('a.data', { href: view.href('overview', { node: addr }) }, addr);
  const columns = [
    column('Node', (node) => (isLinked(node) ? link(node) : data(node.addr))),
    column('Role', describeRole),
    column('Status', status, 'wide'),
    metric('Keys', 'keys', count),
    metric('Memory', 'memory', size),
    metric('Ops/s', 'ops', compact),
    metric('Clients', 'clients', count),
  ];
  return panel('Nodes', table(nodes, columns), state && badge(`cluster ${state}`, state === 'ok' ? 'good' : 'bad'));
}
