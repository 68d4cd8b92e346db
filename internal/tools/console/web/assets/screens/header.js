// The bar above every screen: which node this is, how it is, and who looks at it.

import { post } from '../lib/api.js';
import { changeButton, setUnlocked } from '../lib/dialog.js';
import { button, fill, h, select } from '../lib/dom.js';
import { compact, duration, size } from '../lib/format.js';
import { state } from '../lib/view.js';
import { badge, live, meter } from '../lib/widgets.js';
import { queryable } from './cluster.js';

const period = 2;
const keptSamples = 600 / period;

/** A quorum group can run in cluster mode too, but has all the data unless it is one of several shards. */
export const isSharded = ({ mode, info }) =>
  mode === 'cluster' && (!info.quorum_state || (info.shard_id > 0 && info.shard_count > 1));

/** In a cluster, says that a screen covers only the chosen node. */
export function oneNodeNotice(view) {
  const text = `This screen shows only the node ${view.node}. Choose another cluster node at the top.`;
  return live(view, async () => isSharded(await state.status) && h('p.muted', text));
}

function role({ mode, role, info }, address) {
  if (mode === 'sentinel') return 'Sentinel';
  if (!info.quorum_state) return role === 'master' ? 'primary' : role;
  if (role !== 'master') return 'follower';
  return info.quorum_self === address ? 'leader' : `forwards to the leader ${info.quorum_self}`;
}

function vitals(status, address) {
  const { info } = status;
  const limit = Number(info.maxmemory);
  const link = info.quorum_state ?? info.master_link_status;
  const isWell = link === 'ok' || link === 'up';
  const isTight = info.used_memory > 0.9 * limit && info.tier_state !== 'ok'; // a tier keeps memory nearly full
  return [
    badge(role(status, address), 'accent'),
    info.shard_id > 0 && badge(`shard ${info.shard_id}`),
    link && badge(`${info.quorum_state ? 'group' : 'link'} ${link}`, isWell ? 'good' : 'bad'),
    h('span.muted', status.version),
    info.instantaneous_ops_per_sec && h('span', h('b', compact(info.instantaneous_ops_per_sec)), ' ops/s'),
    info.used_memory && h('span', h('b', size(info.used_memory)), limit ? ` of ${size(limit)}` : ' with no limit'),
    limit > 0 && meter(info.used_memory / limit, isTight ? 'warn' : ''),
    info.tier_state && h('span', h('b', size(info.tier_live_bytes)), ' on disk'),
  ];
}

/** Returns what keeps the node from serving, or "". */
function trouble({ info, trouble }) {
  // A member without a leader may claim to load, so that client libraries wait.
  const onlyClaims = info.quorum_state && !Number(info.loading_loaded_bytes);
  if (info.loading === '1' && !onlyClaims) return `The server is loading its data: ${info.loading_loaded_perc ?? 0}%.`;
  if (trouble.startsWith('BUSY')) return `A script is blocking all clients. ${trouble}`;
  const isFull = info.maxmemory > 0 && Number(info.used_memory) > info.maxmemory && info.tier_state !== 'ok';
  return trouble || (isFull && info.maxmemory_policy === 'noeviction' ? 'Memory is full, so writes fail.' : '');
}

const killButton = (view, kind) =>
  changeButton(view, 'Kill the script', () => ({
    title: 'Kill the running script',
    text: 'A script that has already written data cannot be killed.',
    verb: 'Kill',
    danger: true,
    commands: () => [[kind, 'KILL']],
  }));

function lockButton(view) {
  const element = button('', () => setUnlocked(!state.session.unlockedSeconds));
  const update = () => {
    const { unlockedSeconds, readOnly } = state.session;
    element.disabled = readOnly;
    element.className = unlockedSeconds ? 'unlocked' : '';
    if (readOnly) fill(element, 'Read-only console');
    else fill(element, unlockedSeconds ? `Unlocked for ${duration(unlockedSeconds)} · Lock` : 'Read-only · Unlock');
  };
  addEventListener('sessionchange', update, { signal: view.signal });
  update();
  return element;
}

function nodeChooser(view, choose) {
  const element = h('span.node', view.node);
  const offer = ({ kind, nodes }) => {
    if (nodes.length < 2 || kind === 'quorum') return; // the port of every member leads to the leader
    const addresses = queryable({ kind, nodes }).map((node) => node.addr);
    fill(element, select('Node', [...new Set([view.node, ...addresses])].sort(), view.node, choose));
  };
  view.post('topology').then(offer, () => {}); // the Topology screen shows the reason
  return element;
}

export function header(view, choose) {
  const figures = h('.vitals');
  const banner = h('.banner', { role: 'status' });
  let skipInfo = false;
  let announced = '';
  const announce = (text) => {
    if (text === announced) return;
    announced = text;
    const kind = /(SCRIPT|FUNCTION) KILL/.exec(text)?.[1];
    fill(banner, Boolean(text) && h('span', text), kind && killButton(view, kind));
  };
  const update = async () => {
    try {
      state.session = await post('session', {}, { signal: view.signal });
      dispatchEvent(new Event('sessionchange'));
      const status = await view.post('status', { skipInfo });
      skipInfo ||= status.noInfo.startsWith('NOPERM');
      if (status.version) state.samples = [...state.samples.slice(-keptSamples), status.info];
      fill(figures, vitals(status, view.node));
      announce(trouble(status));
      state.status = Promise.resolve(status);
      return status;
    } catch (error) {
      fill(figures, badge('unreachable', 'bad'));
      announce(`The server cannot be reached. The console will keep trying. ${error.message}`);
      return { info: {} };
    }
  };
  state.samples = [];
  state.status = update();
  state.status.then(async () => {
    while (await view.pause(period)) await update();
  });
  return [
    h(
      'header',
      state.session.production && badge('PRODUCTION', 'bad'),
      nodeChooser(view, choose),
      figures,
      h('span.muted', `user ${state.session.user}`),
      lockButton(view),
    ),
    banner,
  ];
}
