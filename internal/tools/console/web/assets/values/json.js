// JSON documents. The server formats and parses them, so no number passes through JavaScript.

import { orElse } from '../lib/api.js';
import { fromText, show, toText } from '../lib/bytes.js';
import { valueField } from '../lib/dialog.js';
import { button, h } from '../lib/dom.js';
import { plural, size } from '../lib/format.js';
import { column, data, note } from '../lib/widgets.js';
import { downloadValue, excerpt, jsonBlock } from './content.js';
import { pages } from './pages.js';

/** Returns steps, which are names and indexes, as a path without the $. Such a path yields its value, and no array. */
function pathOf(steps) {
  const step = (s) => (typeof s === 'number' ? `[${s}]` : `[${fromText(JSON.stringify(toText(s)))}]`);
  return steps.map(step).join('') || '.';
}

async function whole(key, path) {
  const read = ['JSON.GET', key.name, 'INDENT', '  ', 'NEWLINE', '\n', 'SPACE', ' ', path];
  const text = await key.view.call(...read);
  const edit = key.button('Edit', () => ({
    fields: [valueField('JSON', text, { requiresJSON: true })],
    commands: (changed) => (changed === text ? [] : [['JSON.SET', key.name, path, changed, 'XX']]),
    expect: () => [[read, text]],
  }));
  return { tool: edit, body: jsonBlock(toText(text ?? '') ?? text) };
}

async function members(key, kept, kind, enter) {
  const { view, name } = key;
  const path = pathOf(kept.steps);
  const names = kind === 'object' ? await key.call('JSON.OBJKEYS', path) : null;
  const length = names?.length ?? Number(await key.call('JSON.ARRLEN', path));
  return pages(view, kept, {
    total: plural(length, 'member'),
    searchable: names !== null,
    async fetch(from = 0, text, count) {
      const matches = names?.filter((each) => each.includes(text));
      const total = matches?.length ?? length;
      const steps = Array.from({ length: Math.min(count, total - from) }, (_, i) => matches?.[from + i] ?? from + i);
      const kinds = await view.run(steps.map((step) => ['JSON.TYPE', name, pathOf([...kept.steps, step])]));
      return { rows: steps.map((step, i) => [step, kinds[i]]), next: from + count < total ? from + count : null };
    },
    columns: [
      column('Member', ([step]) => button(data(step), () => enter([...kept.steps, step]), 'link'), 'wide'),
      column('Type', ([, type]) => orElse(type, '')),
    ],
  });
}

export async function json(key, kept) {
  kept.steps ??= [];
  const path = pathOf(kept.steps);
  const enter = (steps) => {
    Object.assign(kept, { steps, cursors: null, text: '' });
    key.reload();
  };
  const [kind, measured] = await key.view.run([
    ['JSON.TYPE', key.name, path],
    ['JSON.DEBUG', 'MEMORY', key.name, path],
  ]);
  const memory = orElse(measured, key.memory);
  let part = { body: note(`This value is too large to display (${size(memory)}). Download it instead.`) };
  if (kind === null) part = { body: note('This path no longer exists in the document.') };
  else if (memory <= 2 * excerpt) part = await whole(key, path);
  else if (kind === 'object' || kind === 'array') part = { body: await members(key, kept, kind, enter) };

  const trail = ['$', ...kept.steps].map((step, i) => [
    i > 0 && '›',
    button(show(String(step), 30), () => enter(kept.steps.slice(0, i)), 'link'),
  ]);
  return [h('.bar', trail, h('.tools', part.tool, downloadValue(key, ['JSON.GET', key.name, path]))), part.body];
}
