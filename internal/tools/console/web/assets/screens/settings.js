// The settings of one node: what differs from the default, CONFIG SET and CONFIG REWRITE.

import { parse, show } from '../lib/bytes.js';
import { changeButton, nameField } from '../lib/dialog.js';
import { fill, form, h, input, select } from '../lib/dom.js';
import { state } from '../lib/view.js';
import { badge, live, note, panel, topicLink } from '../lib/widgets.js';
import { finding } from './overview.js';
import { prose } from './reference.js';

/** Says which nodes a change affects. A member of a quorum group forwards the command to its leader. */
function scope(view, info, isLocal) {
  if (!info.quorum_state) return `This affects only ${view.node}.`;
  if (isLocal) return `This affects only the member ${info.quorum_self}.`;
  return `This affects all members of ${info.shard_id > 0 ? 'all shards' : 'the quorum group'}.`;
}

/** The parts of a change that keep a secret off the screen. An empty box must not remove a password by accident. */
function secretChange(view, name) {
  const box = input('Value', '', { type: 'password', autocomplete: 'new-password', placeholder: null });
  const element = h('label.field', h('span', 'New value, or "" to remove the current one'), box);
  return {
    fields: [{ element, read: () => parse(box.value) }],
    commands: (value) => (box.value ? [['CONFIG', 'SET', name, value && '********']] : []),
    send: (masked, [value]) => view.call('CONFIG', 'SET', name, value),
  };
}

const plainChange = ({ name, type, value: before }) => ({
  fields: [nameField('Value', before || undefined)],
  commands(value) {
    if (value === before) return [];
    // The server would read a bare 512 as bytes, although the user almost always means megabytes.
    const lacksUnit = type?.startsWith('size') && !/^(0|-1|\d+([kmg]b?|b|%))$/i.test(value);
    if (lacksUnit) throw new Error('Enter a whole number with a unit, such as 64b, 512mb or 2gb.');
    return [['CONFIG', 'SET', name, value]];
  },
});

const unreachable = 'This change can make the server unreachable for clients and for the console.';
const warnings = new Map([
  ['maxmemory', 'If the data exceeds the new limit, the server immediately evicts keys or rejects writes.'],
  ['requirepass', 'If you are signed in as the default user, you will be signed out.'],
  ...['port', 'tls-port', 'bind'].map((name) => [name, unreachable]),
]);

const edit = (view, info, setting) => ({
  title: `Change ${setting.name}`,
  verb: 'Apply',
  text: [
    h('p', prose(setting.text)),
    setting.values && h('p.muted', `Values (${setting.type}): ${setting.values}`),
    h('p', h('b', scope(view, info, setting.local))),
    warnings.has(setting.name) && h('p.warn', warnings.get(setting.name)),
  ],
  ...(setting.secret ? secretChange(view, setting.name) : plainChange(setting)),
});

function row(view, info, setting, refresh) {
  const { name, value, differs, text } = setting;
  const heading = h(
    'span.grow',
    text ? topicLink(view, name) : h('span.data', name),
    ' ',
    h('code', show(value)),
    differs && h('span.warn', ` default: ${show(setting.default)}`),
    setting.noEffect && [' ', badge('no effect in Sigrun')],
  );
  const action = setting.immutable
    ? h('span.muted', 'Startup only')
    : changeButton(view, 'Edit', () => edit(view, info, setting), refresh, 'link');
  return h('article.finding', h('', h('.tools', heading, action), h('p', prose(text))));
}

/** Returns the settings that contain all words of a query, the exact name first, then other matching names. */
function search(all, query) {
  const words = query.toLowerCase().split(' ');
  const matches = (...texts) => words.every((word) => texts.join(' ').toLowerCase().includes(word));
  const rank = (s) => (s.name === query ? 2 : Number(matches(s.name, s.alias)));
  return all.filter((s) => matches(s.name, s.alias, s.group, s.text)).sort((a, b) => rank(b) - rank(a));
}

function rewriteButton(view, info, refresh) {
  if (info.config_file === '') return h('span.muted', 'No config file to save to');
  const rewrite = () => ({
    title: 'Save to config file',
    text: `The current settings are written to ${info.config_file ?? 'the config file'}. ${scope(view, info, true)}`,
    commands: () => [['CONFIG', 'REWRITE']],
  });
  return changeButton(view, 'Save to config file', rewrite, refresh);
}

async function unsavedChanges(view) {
  const report = await view.post('findings').catch(() => ({ findings: [] })); // the Overview shows the reason
  return report.findings.filter((f) => f.link === 'settings').map((f) => finding(view, f));
}

export function settings(view) {
  let draw = () => {};
  const apply = () => {
    view.remember({ q: box.value || null, show: filter.value });
    draw();
  };
  // People who search for a setting expect to find it even if it has its default value.
  const oninput = () => {
    filter.value = 'all';
    draw();
  };
  const box = input('Search names and descriptions', view.params.q, { class: 'grow', oninput });
  const choices = [
    ['changed', 'Different from the default'],
    ['all', 'All settings'],
  ];
  const filter = select('Show', choices, view.params.show ?? (view.params.q ? 'all' : 'changed'), apply);

  const load = async (refresh) => {
    const [{ info }, { isSigrun, settings: all }] = await Promise.all([state.status, view.post('settings')]);
    const list = h('');
    draw = () => {
      const found = search(all, box.value).filter((s) => s.differs || filter.value === 'all');
      fill(
        list,
        found.map((s) => row(view, info, s, refresh)),
        note(`Showing ${found.length} of ${all.length} settings.`),
      );
    };
    draw();
    const caveat =
      "This server is not Sigrun. The defaults and descriptions shown are Sigrun's, and some may not apply.";
    const content = [!isSigrun && note(caveat), await unsavedChanges(view), list];
    return panel(`Settings of ${info.quorum_self ?? view.node}`, content, rewriteButton(view, info, refresh));
  };
  return [form(apply, box, filter), live(view, load)];
}
