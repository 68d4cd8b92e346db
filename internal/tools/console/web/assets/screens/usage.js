// Who uses what: the figures of each database and of each user. Only Sigrun reports them.

import { parts } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { count, micros, percent, size } from '../lib/format.js';
import { state } from '../lib/view.js';
import { column, data, live, meter, note, numbers, panel, table } from '../lib/widgets.js';

/** Returns the parts of the fields such as database_1 or user_0, each with its number. */
const lines = (info, kind) =>
  Object.keys(info)
    .filter((name) => new RegExp(`^${kind}_\\d+$`).test(name))
    .map((name) => ({ ...parts(info[name]), number: name.slice(kind.length + 1) }));

const field = (title, name, format) => numbers(title, (row) => Number(row[name]), format);

/** Returns an amount, and its limit if there is one. */
function against(format, used, limit, share = used / limit) {
  return Number(limit) ? [`${format(used)} of ${format(limit)} `, meter(share)] : format(used);
}

function databases(view, info) {
  const rows = lines(info, 'database');
  const isLimited = (db) => db.maxmemory > 0;
  const memory = (used, db) => against(size, used, db.maxmemory, db.full_percent / 100);
  const hitRate = (db) => (100 * db.keyspace_hits) / (Number(db.keyspace_hits) + Number(db.keyspace_misses));
  const columns = [
    column('Database', (db) => h('a', { href: view.href('keys', { db: db.number }) }, db.number)),
    field('Memory', 'used_memory', memory),
    rows.some((db) => db.tier_bytes > 0) && field('On disk', 'tier_bytes', size),
    rows.some(isLimited) && column('Policy', (db) => (isLimited(db) ? db.maxmemory_policy : 'shared')),
    field('Keys', 'keys', count),
    field('Hits', 'keyspace_hits', count),
    column('Hit rate', (db) => percent(hitRate(db)), 'number'),
    field('Evicted', 'evicted_keys', count),
  ];
  const rest = against(size, info.shared_used_memory, info.shared_maxmemory);
  return [
    table(rows, columns, 'No database has keys.'),
    rows.some(isLimited) && note('The server itself and the databases without a limit of their own use ', rest),
  ];
}

/** INFO has a name with %XX for its unusual bytes. */
const nameOf = (user) => user.name.replace(/%(..)/g, (_, code) => String.fromCharCode(parseInt(code, 16)));

const users = (info) =>
  table(lines(info, 'user'), [
    column('User', (user) => data(nameOf(user), 40)),
    field('Connections', 'connections', (now, user) => against(count, now, user.maxclients)),
    field('Opened', 'total_connections', count),
    field('Rejected', 'rejected_connections', count),
    field('Commands', 'commands', count),
    field('CPU time', 'cpu_usec', micros),
    field('Received', 'net_input_bytes', size),
    field('Sent', 'net_output_bytes', size),
    field('Delays', 'delays', count),
    field('Delayed for', 'delay_usec', micros),
  ]);

async function usage(view) {
  const status = await state.status;
  if (!status.info.sigrun_version || status.mode === 'sentinel') return null;
  const info = parts(await view.call('INFO', 'databases', 'users'), '\r\n', ':');
  const since = note('The counts are totals since startup or CONFIG RESETSTAT.');
  return h('.stack', panel('By database', databases(view, info)), panel('By user', [users(info), since]));
}

export const usagePanels = (view) => live(view, () => usage(view), 3);
