// ACL users: their rules in words, changes, and what they were denied.

import { must, parts, record } from '../lib/api.js';
import { escapeGlob, fromText, hex, parse, show } from '../lib/bytes.js';
import { changeButton, checkedField, choiceField, nameField } from '../lib/dialog.js';
import { form, h, input } from '../lib/dom.js';
import { count, duration, plural } from '../lib/format.js';
import { actions, badge, clientLink, column, data, live, note, numbers, panel, table } from '../lib/widgets.js';
import { finding } from './overview.js';

const connecting = '+ping +select +client|setname +client|setinfo +cluster|slots +cluster|shards +cluster|nodes';

const templates = {
  'Application with a key prefix': (prefix) => `~${prefix}* &${prefix}* +@all -@dangerous -@admin +info`,
  'Read-only': (prefix) => `%R~${prefix}* +@read -@dangerous ${connecting} +client|no-touch +multi +exec`,
  Monitoring: () =>
    `${connecting} +info +client|list +slowlog|get +slowlog|len +latency|latest +latency|histogram +cluster|info`,
  Replica: () => '+psync +sync +replconf +ping',
  Sentinel: () =>
    '&__sentinel__:hello +multi +exec +ping +info +role +subscribe +publish +slaveof +replicaof +failover ' +
    '+config|rewrite +client +script|kill',
};

const listOf = (items) => new Intl.ListFormat('en').format(items);
const rulesOf = (rules) =>
  [rules ?? []]
    .flat()
    .flatMap((text) => text.split(' '))
    .filter(Boolean);

/** Later rules override earlier ones, so the sentence keeps their order. */
function commandsInWords(rules) {
  const runs = [];
  for (const rule of rulesOf(rules).filter((each) => each !== '-@all')) {
    if (runs.at(-1)?.sign !== rule[0]) runs.push({ sign: rule[0], names: [] });
    runs
      .at(-1)
      .names.push(rule[1] === '@' ? `${rule.slice(2)} commands` : rule.slice(1).toUpperCase().replace('|', ' '));
  }
  if (runs[0]?.sign === '-') runs.shift();
  const clause = ({ sign, names }, i) =>
    (i === 0 ? '' : { '+': ', but also ', '-': ', except ' }[sign]) + listOf(names);
  return `May run ${runs.map(clause).join('') || 'nothing'}.`;
}

function selectorInWords({ commands, keys, channels, databases = 'alldbs' }) {
  const pattern = (text, noun) => (text === '*' ? `all ${noun}` : `the ${noun} ${show(text)}`);
  const key = (rule) => {
    const [, access, text] = /^(?:%(\w+))?~?([^]*)$/.exec(rule);
    return `${{ R: 'read', W: 'write' }[access] ?? 'use'} ${pattern(text, 'keys')}`;
  };
  const channel = (rule) => `use ${pattern(rule.replace(/^&/, ''), 'channels')}`;
  const uses = [...rulesOf(keys).map(key), ...rulesOf(channels).map(channel)];
  const limit = databases === 'alldbs' ? '' : ` Databases: ${databases || 'none'}.`;
  return `${commandsInWords(commands)} May ${listOf(uses) || 'not access any keys'}.${limit}`;
}

const randomPassword = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(24)), (b) => hex(String.fromCharCode(b))).join('');

const passwordField = () =>
  checkedField('Password (copy it now)', randomPassword(), /^.{12,}$/, 'at least 12 characters long');

const newUser = (view) => ({
  title: 'New user',
  verb: 'Create',
  fields: [
    checkedField('Name', '', /^\S+$/, 'one word'),
    choiceField('Template', Object.keys(templates)),
    checkedField('Key prefix', '', /^\S*$/, 'one word'),
    passwordField(),
  ],
  commands: (name, template, prefix, password) => [
    [
      'ACL',
      'SETUSER',
      name,
      'on',
      `>${password}`,
      'resetchannels',
      ...templates[template](escapeGlob(prefix)).split(' '),
    ],
  ],
  async send([command], [name]) {
    if (await view.call('ACL', 'GETUSER', name)) throw new Error('A user with that name already exists.');
    await view.call(...command);
  },
});

function userActions(view, { name, flags, passwords }, refresh) {
  const action = (label, describe) =>
    changeButton(view, label, () => ({ title: `${label} · ${show(name)}`, ...describe() }), refresh, 'quiet');
  const set = (...rules) => [['ACL', 'SETUSER', name, ...rules]];
  const isOn = flags.includes('on');
  return [
    action('Add rules', () => ({
      fields: [checkedField('Rules', '', /\S/, 'one or more ACL rules, such as +get ~cache:*')],
      commands: (rules) => set(...rulesOf(rules)),
    })),
    action('Add a password', () => ({
      text: flags.includes('nopass')
        ? 'New connections for this user will need the password.'
        : 'The old password keeps working. Remove it after all clients have switched to the new one.',
      fields: [passwordField()],
      commands: (password) => set(`>${password}`),
    })),
    passwords.length > 1 &&
      action('Remove a password', () => ({
        fields: [choiceField('Password hash (SHA-256, oldest first)', passwords)],
        commands: (digest) => set(`!${digest}`),
      })),
    action(isOn ? 'Disable' : 'Enable', () => ({ commands: () => set(isOn ? 'off' : 'on') })),
    name !== 'default' &&
      action('Delete', () => ({ verb: 'Delete', danger: true, commands: () => [['ACL', 'DELUSER', name]] })),
  ];
}

async function userList(view, refresh) {
  const names = await view.call('ACL', 'USERS');
  const replies = await view.run(names.map((name) => ['ACL', 'GETUSER', name]));
  const all = names.map((name, i) => ({ ...record(must(replies[i])), name })).filter((user) => user.flags);
  const login = ({ flags, passwords }) => {
    if (!flags.includes('on')) return badge('disabled');
    return flags.includes('nopass')
      ? badge('no password', 'warn')
      : badge(plural(passwords.length, 'password'), 'good');
  };
  const rights = (user) => [
    ...[user, ...(user.selectors ?? []).map(record)].map((each) => h('', selectorInWords(each))),
    ...(user.roles ?? []).map((role) => h('', `Also has the permissions of the role ${show(role)}.`)),
  ];
  return table(all, [
    column('User', (user) => data(user.name, 40)),
    column('Login', login),
    column('Permissions', rights, 'wide.wrap'),
    actions((user) => userActions(view, user, refresh)),
  ]);
}

/** Users do not replicate, except in a quorum group. */
async function differences(view) {
  const { kind, nodes } = await view.post('topology');
  const isSentinel = (addr) => nodes.find((node) => node.addr === addr)?.role === 'sentinel';
  const peers = nodes
    .map((node) => node.addr)
    .filter((addr) => addr !== view.node && isSentinel(addr) === isSentinel(view.node));
  if (kind === 'quorum' || kind === 'shards' || !peers.length) return [];
  // Versions differ in whether they name these defaults.
  const rulesAt = async (node) =>
    (await view.child({ node }).call('ACL', 'LIST')).map((line) => line.replace(/ (sanitize-payload|alldbs)\b/g, ''));
  const own = await rulesAt(view.node);
  const compare = async (node) => {
    const theirs = await rulesAt(node);
    const odd = [...own, ...theirs].filter((line) => !own.includes(line) || !theirs.includes(line));
    const names = [...new Set(odd.map((line) => show(line.split(' ')[1])))];
    const evidence = `After a failover, different rules would apply to ${listOf(names)}.`;
    return odd.length > 0 && finding(view, { level: 1, text: `The users differ on ${node}.`, evidence, link: '' });
  };
  return Promise.all(
    peers.map((node) => compare(node).catch((error) => note(`Could not compare users: ${error.message}`))),
  );
}

async function warnings(view, refresh) {
  const found = (await view.post('findings')).findings.filter((f) => f.link === 'users');
  const [setting] = await view.run([['CONFIG', 'GET', 'aclfile']]);
  const command = setting[1] ? ['ACL', 'SAVE'] : ['CONFIG', 'REWRITE'];
  const save = changeButton(
    view,
    'Save users',
    () => ({ title: 'Save the users', commands: () => [command] }),
    refresh,
  );
  return [
    found.map((f) => finding(view, f)),
    await differences(view),
    h(
      '.bar',
      h(
        'span.muted',
        'Except in a quorum group, changes apply only to this node and must be saved to survive a restart.',
      ),
      h('.tools', save),
    ),
  ];
}

function dryRun(view) {
  const user = input('User');
  const line = input('Command and arguments', '', { class: 'grow' });
  const answer = live(view, async () => {
    const words = line.value.match(/"(?:[^"\\]|\\.)*"|\S+/g);
    if (!words) return null;
    const verdict = await view.call('ACL', 'DRYRUN', fromText(user.value), ...words.map(parse));
    return note(verdict === 'OK' ? badge('allowed', 'good') : [badge('denied', 'bad'), ' ', show(verdict)]);
  });
  return [form(answer.refresh, user, line, h('button', 'Check')), answer];
}

/** The narrowest rule that would have allowed what was denied. */
const remedies = {
  command: (name) => `+${name}`,
  key: (name) => `~${escapeGlob(name)}`,
  channel: (name) => `&${escapeGlob(name)}`,
};

async function denials(view, refresh) {
  const remedy = (entry) => remedies[entry.reason]?.(entry.object);
  const client = (entry) => parts(entry['client-info'], ' ');
  const allow = (entry) => ({
    title: `Add a rule for ${show(entry.username)}`,
    fields: [nameField('Rule', remedy(entry))],
    commands: (rule) => [['ACL', 'SETUSER', entry.username, rule]],
  });
  return table(
    (await view.call('ACL', 'LOG', 100)).map(record),
    [
      column('User', (entry) => data(entry.username, 40)),
      column('Denied', (entry) => [badge(entry.reason), ' ', data(entry.object)], 'wide'),
      column('Client', (entry) => clientLink(view, client(entry).name, client(entry).addr)),
      numbers('Count', (entry) => entry.count, count),
      numbers('Age', (entry) => entry['age-seconds'], duration),
      column('Suggested rule', (entry) => data(remedy(entry), 40)),
      actions((entry) => remedy(entry) && changeButton(view, 'Allow', () => allow(entry), refresh, 'quiet')),
    ],
    'The ACL log is empty.',
  );
}

export function users(view) {
  const refresh = () => [list, alerts].forEach((part) => part.refresh());
  const list = live(view, () => userList(view, refresh));
  const alerts = live(view, () => warnings(view, refresh));
  return [
    panel(
      'Users',
      [list, alerts],
      changeButton(view, 'New user', () => newUser(view), refresh),
    ),
    panel('Test permissions', dryRun(view)),
    panel(
      'Denied requests',
      live(view, () => denials(view, refresh), 10),
    ),
  ];
}
