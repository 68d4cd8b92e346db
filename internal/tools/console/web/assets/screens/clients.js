// Who is connected, who leaks connections, and who sends what.

import { clientList, sum } from '../lib/api.js';
import { escapeGlob } from '../lib/bytes.js';
import { changeButton } from '../lib/dialog.js';
import { button, form, h, input, select } from '../lib/dom.js';
import { compact, count, duration, plural, size } from '../lib/format.js';
import { actions, badge, column, data, live, numbers, panel, table } from '../lib/widgets.js';

const groupings = new Map([
  ['name', (c) => c.name],
  ['address', (c) => c.addr.replace(/:\d+$/, '')],
  ['user', (c) => c.user],
  ['library', (c) => `${c['lib-name'] ?? ''} ${c['lib-ver'] ?? ''}`.trim()],
]);

const isBlocked = (c) => c.flags.includes('b');
const subscriptions = (c) => sum([c.sub, c.psub, c.ssub], (n) => n);
const flagNames = { S: 'replica', M: 'primary', O: 'monitor', x: 'in MULTI', t: 'tracking' };

/** It goes by ID, so it hits exactly the connections that the user has seen. */
function killButton(view, members, refresh) {
  const describe = () => ({
    title: `Close ${plural(members.length, 'connection')}`,
    text: members.some((c) => /[SM]/.test(c.flags)) && 'This includes a replication link.',
    verb: 'Kill',
    danger: true,
    commands: () => members.map((c) => ['CLIENT', 'KILL', 'ID', c.id]),
  });
  return changeButton(view, 'Kill', describe, refresh, 'quiet');
}

function groupTable(view, by, all, refresh) {
  const groups = [...Map.groupBy(all, groupings.get(by))].sort(([, a], [, b]) => b.length - a.length);
  const total =
    (of) =>
    ([, members]) =>
      sum(members, of);
  const hasRates = all.some((c) => c.rate !== undefined);
  return table(
    groups,
    [
      column('Group', ([group]) => button(group ? data(group) : '(none)', () => view.go({ group }), 'link'), 'wide'),
      numbers(
        'Connections',
        total(() => 1),
        count,
      ),
      numbers('Commands/s', hasRates ? total((c) => c.rate) : () => null, compact),
      numbers(
        'Memory',
        total((c) => c['tot-mem']),
        size,
      ),
      numbers(
        'Output buffer',
        total((c) => c.omem),
        size,
      ),
      numbers(
        'Idle over 5 min',
        total((c) => c.idle > 300),
        count,
      ),
      numbers('Blocked', total(isBlocked), count),
      numbers('Subscriptions', total(subscriptions), count),
      actions(([, members]) => killButton(view, members, refresh)),
    ],
    'No matching clients.',
  );
}

const connectionTable = (view, all, refresh) =>
  table(
    all,
    [
      column('Address', (c) => data(c.addr)),
      column('Name', (c) => c.name && data(c.name, 40)),
      column('User', (c) => data(c.user, 40)),
      column(
        'Last command',
        (c) => [
          isBlocked(c) ? badge(`blocked in ${c.cmd}`, 'accent') : data(c.cmd),
          [...c.flags].map((flag) => flagNames[flag] && [' ', badge(flagNames[flag])]),
        ],
        'wide',
      ),
      numbers('Commands/s', (c) => c.rate, compact),
      numbers('Memory', (c) => c['tot-mem'], size),
      numbers('Age', (c) => c.age, duration),
      numbers('Idle', (c) => c.idle, duration),
      actions((c) => [
        h('a', { href: view.href('trace', { client: escapeGlob(c.addr) }) }, 'Trace'),
        killButton(view, [c], refresh),
      ]),
    ],
    'No matching clients.',
  );

export function clients(view) {
  const { filter = '', group } = view.params;
  const by = groupings.has(view.params.by) ? view.params.by : 'name';
  let before = { calls: new Map() };
  const load = async (refresh) => {
    const all = clientList(await view.call('CLIENT', 'LIST'));
    const at = performance.now() / 1000;
    for (const c of all.filter(({ id }) => before.calls.get(id))) {
      c.rate = (c['tot-cmds'] - before.calls.get(c.id)) / (at - before.at);
    }
    before = { at, calls: new Map(all.map((c) => [c.id, c['tot-cmds']])) };
    const matching = all.filter((c) => [c.name, c.addr, c.user, c['lib-name'], c.cmd].join(' ').includes(filter));
    const chosen = matching.filter((c) => group === undefined || groupings.get(by)(c) === group);
    return h(
      '.stack',
      panel(`By ${by}`, groupTable(view, by, matching, refresh)),
      panel(
        plural(chosen.length, 'connection'),
        connectionTable(view, chosen, refresh),
        group !== undefined && button('Show all groups', () => view.go({ group: null }), 'quiet'),
      ),
    );
  };
  const box = input('Name, address, user, library or command', filter, { class: 'grow' });
  const choices = [...groupings.keys()].map((name) => [name, `Group by ${name}`]);
  return [
    form(
      () => view.go({ filter: box.value || null }),
      box,
      select('Grouping', choices, by, (name) => view.go({ by: name, group: null })),
    ),
    live(view, load, 3),
  ];
}
