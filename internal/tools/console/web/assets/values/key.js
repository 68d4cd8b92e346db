// One key: what all types have in common.

import { must, orElse, revive } from '../lib/api.js';
import { show } from '../lib/bytes.js';
import { changeButton, choiceField, nameField, numberField, perform, ttlField, valueField } from '../lib/dialog.js';
import { button, fill, h } from '../lib/dom.js';
import { duration, size } from '../lib/format.js';
import { state, words } from '../lib/view.js';
import { badge, data, live, note } from '../lib/widgets.js';
import { pinned, recent } from './bookmarks.js';
import { entryFields, pairsField } from './fields.js';
import { typeName, viewerOf } from './types.js';

/** Runs commands as a transaction if the key has the type, and each [command, value] of expected holds. */
async function edit(view, key, type, commands, expected = []) {
  const expect = expected.map(([command, value]) => ({ command: words(command), value }));
  return revive(await view.post('edit', { key, type, expect, commands: commands.map(words) })).map(must);
}

/** What a viewer gets. */
class Key {
  constructor(view, name, type, memory, reload) {
    Object.assign(this, { view, name, type, memory, reload });
  }

  /** Sends a command whose first argument is the key. */
  call(command, ...args) {
    return this.view.call(command, this.name, ...args);
  }

  /**
   * Returns a button for a change as perform takes it, which describe returns. Its expect gets the values of the
   * fields, and returns what the user has seen. Nothing is saved unless that still holds, and the key still exists.
   */
  button(label, describe, kind) {
    const guarded = () => {
      const change = describe();
      const send = (commands, values) => edit(this.view, this.name, this.type, commands, change.expect?.(...values));
      return { title: `${label} · ${show(this.name, 60)}`, send, ...change };
    };
    return changeButton(this.view, label, guarded, this.reload, kind);
  }

  /** Returns a button that removes an element. */
  remove(commands, expected) {
    const change = { verb: 'Remove', danger: true, commands: () => commands, expect: () => expected };
    return this.button('Remove', () => change, 'quiet');
  }
}

/** Neither RENAMENX nor COPY overwrites a key, and both keep the TTL. */
function duplicateButton({ view, name }, label, command, open) {
  let target;
  const send = async ([line], [typed]) => {
    target = typed;
    if ((await view.call(...line)) === '0')
      throw new Error('A key with that name exists, or the source key was deleted.');
  };
  const describe = () => ({
    title: `${label} · ${show(name, 60)}`,
    verb: label,
    fields: [nameField('New name', name)],
    commands: (to) => (to === name ? [] : [[command, name, to]]),
    send,
  });
  return changeButton(view, label, describe, () => open(target, true), 'quiet');
}

function tools(key, seconds, open) {
  const { view, name } = key;
  const isPinned = pinned.list(view).includes(name);
  const pin = () => {
    pinned.set(view, name, !isPinned);
    key.reload();
  };
  const setTTL = (ttl) => (ttl ? ['EXPIRE', name, ttl] : ['PERSIST', name]);
  const deletion = {
    title: `Delete ${show(name, 60)}`,
    verb: 'Delete',
    danger: true,
    commands: () => [['UNLINK', name]],
  };
  return h(
    '.tools',
    button('Reload', key.reload, 'quiet'),
    button(isPinned ? 'Unpin' : 'Pin', pin, 'quiet'),
    key.button(
      'TTL',
      () => ({
        fields: [ttlField(seconds)],
        commands: (ttl) => (ttl === seconds ? [] : [setTTL(ttl)]),
      }),
      'quiet',
    ),
    duplicateButton(key, 'Rename', 'RENAMENX', open),
    duplicateButton(key, 'Copy', 'COPY', open),
    changeButton(
      view,
      'Delete',
      () => deletion,
      () => open(null, true),
      'quiet',
    ),
  );
}

/** open shows another key, as in screens/keys.js. */
export function keyPane(view, name, open) {
  const kept = {}; // what a viewer wants to outlast a reload, such as its page
  const load = async (reload) => {
    const [type, ttl, memory] = await view.run([
      ['TYPE', name],
      ['PTTL', name],
      ['MEMORY', 'USAGE', name],
    ]);
    recent.set(view, name, must(type) !== 'none');
    if (type === 'none') return note('There is no such key. It may have expired.');
    const key = new Key(view, name, type, orElse(memory, null), reload);
    const seconds = must(ttl) >= 0 ? String(Math.ceil(ttl / 1000)) : '';
    const { touches } = await state.status;
    return [
      h(
        '.bar.facts',
        badge(typeName(type), 'accent'),
        h('span', size(key.memory)),
        h('span', seconds ? `expires in ${duration(seconds)}` : 'no TTL'),
        tools(key, seconds, open),
      ),
      live(view, () => viewerOf(type)(key, kept)),
      touches && note('The server rejected CLIENT NO-TOUCH, so viewing a key affects LRU and LFU eviction.'),
    ];
  };
  return h(
    'section.panel',
    { 'aria-label': 'Value' },
    h(
      'header',
      h('h2', data(name)),
      button('Close', () => open(null), 'quiet'),
    ),
    h('.content', live(view, load)),
  );
}

/** For each type: the command that creates a key, its fixed arguments, and the fields for its other arguments. */
const creators = {
  string: ['SET', [], () => [valueField('Value')]],
  hash: ['HSET', [], () => [pairsField()]],
  list: ['RPUSH', [], () => [valueField('Value')]],
  set: ['SADD', [], () => [valueField('Member')]],
  'sorted set': ['ZADD', [], () => [numberField('Score', '0'), valueField('Member')]],
  stream: ['XADD', [], entryFields],
  JSON: ['JSON.SET', ['$'], () => [valueField('JSON', '{}', { requiresJSON: true })]],
  'time series': ['TS.ADD', ['*'], () => [numberField('Value')]],
};

/** A choice of type, with the fields for that type. read returns the creating command without the key name. */
function contentField() {
  const type = choiceField('Type', Object.keys(creators));
  const body = h('.stack');
  const fields = {}; // by type, so that a change of type loses no input
  const draw = () => {
    const [, , makeFields] = creators[type.read()];
    fields[type.read()] ??= makeFields();
    fill(
      body,
      fields[type.read()].map((field) => field.element),
    );
  };
  const read = () => {
    const [command, fixed] = creators[type.read()];
    return [command, ...fixed, ...fields[type.read()].flatMap((field) => field.read())];
  };
  type.element.addEventListener('input', draw);
  draw();
  return { element: h('.stack', type.element, body), read };
}

export async function createKey(view, open) {
  const name = nameField('Name');
  const created = await perform(view, {
    title: 'New key',
    verb: 'Create',
    fields: [name, contentField(), ttlField()],
    commands(key, [command, ...args], ttl) {
      if (!key) throw new Error('The key needs a name.');
      return [[command, key, ...args], ...(ttl ? [['EXPIRE', key, ttl]] : [])];
    },
    send: (commands, [key]) => edit(view, key, 'none', commands),
  });
  if (created) open(name.read(), true);
}
