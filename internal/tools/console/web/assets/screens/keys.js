// The tree of prefixes beside the value of one key.

import { parts } from '../lib/api.js';
import { escapeGlob, fromText, parse, show } from '../lib/bytes.js';
import { button, fill, form, h, input, select } from '../lib/dom.js';
import { count } from '../lib/format.js';
import { state } from '../lib/view.js';
import { column, keyLink, live, note, panel, table } from '../lib/widgets.js';
import { pinned, recent } from '../values/bookmarks.js';
import { createKey, keyPane } from '../values/key.js';
import { typeBadge, typeChoices, typesOf } from '../values/types.js';
import { Tree } from './tree.js';

/** Returns the typed text as the name of a key, or null if its escapes are wrong. */
function typedName(text) {
  try {
    return parse(text);
  } catch {
    return null;
  }
}

/** Text with a wildcard is a pattern, and other text a prefix. So is text in quotes. */
function pattern(text) {
  if (!text) return '';
  const isPattern = /[*?[]/.test(text) && !text.startsWith('"');
  return isPattern ? fromText(text) : `${escapeGlob(typedName(text) ?? fromText(text))}*`;
}

/** How many empty databases the chooser offers at most. */
const maxDatabases = 256;

/** Returns how many databases the server has, or the usual number if it does not say. */
async function databaseCount(view, mode) {
  const [setting, usual] = mode === 'cluster' ? ['cluster-databases', 1] : ['databases', 16];
  const reply = await view
    .child({ db: 0 })
    .call('CONFIG', 'GET', setting)
    .catch(() => []);
  return Number(reply[1] ?? usual);
}

export function databaseChooser(view) {
  return live(view, async () => {
    const { info, mode } = await state.status;
    const offered = Math.min(await databaseCount(view, mode), maxDatabases);
    const used = Object.keys(info)
      .filter((name) => /^db\d+$/.test(name))
      .map((name) => Number(name.slice(2)));
    const hasCount = (db) => info[`db${db}`] && db !== view.db && mode !== 'cluster'; // INFO counts only one node
    const label = (db) => `db ${db}${hasCount(db) ? ` (${count(parts(info[`db${db}`]).keys)})` : ''}`;
    const all = [...new Set([...Array(offered).keys(), ...used, view.db])];
    return select(
      'Database',
      all.map((db) => [db, label(db)]),
      view.db,
      (db) => view.go({ db, key: null }),
    );
  });
}

function filterBar(view, open) {
  const { q = '', type = '', ttl = '', min = '', sep = ':' } = view.params;
  const box = input('Name, prefix or pattern', q, { class: 'grow' });
  const separator = input('Separator', sep, { style: { width: '40px' }, onchange: () => apply() });
  // A key left open could be mistaken for the result of the new search, and be edited or deleted in its place.
  const apply = (changes) =>
    view.go({ key: null, q: box.value || null, sep: separator.value === ':' ? null : separator.value, ...changes });
  const choice = (label, name, choices, chosen) =>
    select(label, choices, chosen, (value) => apply({ [name]: value || null }));
  const sizes = [
    ['', 'Any size'],
    [1 << 10, '≥ 1 KB'],
    [100 << 10, '≥ 100 KB'],
    [1 << 20, '≥ 1 MB'],
  ];
  return form(
    apply,
    box,
    h('button', 'Find'),
    choice('Type', 'type', [['', 'All types'], ...typeChoices], type),
    choice(
      'TTL',
      'ttl',
      [
        ['', 'Any TTL'],
        ['none', 'No TTL'],
      ],
      ttl,
    ),
    choice('Size', 'min', sizes, min),
    h('label.muted', 'Separator ', separator),
    databaseChooser(view),
    button('New key', () => createKey(view, open)),
  );
}

/** Shows at once whether a key has exactly the typed name. */
async function exactMatch(view, open) {
  const name = view.params.q ? typedName(view.params.q) : null;
  if (name === null) return null;
  const [type] = await typesOf(view, [name]);
  if (type === 'none') return null;
  if (view.params.key === undefined) open(name);
  return h(
    '.bar',
    h('span.muted', 'Exact match'),
    button(show(name), () => open(name), 'data'),
    typeBadge(type),
  );
}

function bookmarks(view) {
  const list = (title, names) =>
    names.length > 0 &&
    live(view, async () => {
      const types = await typesOf(view, names);
      return table(
        [...names.keys()],
        [column(title, (i) => keyLink(view, names[i]), 'wide'), column('Type', (i) => typeBadge(types[i]), 'number')],
      );
    });
  return panel('Value', [
    note('Choose a key in the tree, or type its name.'),
    list('Pinned', pinned.list(view)),
    list('Recent', recent.list(view)),
  ]);
}

export function keys(view) {
  const { q, type = '', ttl, min, sep = ':', key = null } = view.params;
  const filter = {
    match: pattern(q),
    type,
    noTTL: ttl === 'none',
    minMemory: Number(min) || 0,
    separator: fromText(sep),
  };
  const pane = h('.pane');
  let paneView = null;
  const display = (name) => {
    paneView?.end();
    paneView = view.child();
    tree.select(name);
    pane.classList.toggle('open', name !== null);
    fill(pane, name === null ? bookmarks(view) : keyPane(paneView, name, open));
  };
  /** Shows a key, or none for null. recount says that a key has come or gone. */
  const open = (name, recount) => {
    view.remember({ key: name });
    display(name);
    if (recount) tree.count(true);
  };
  const tree = new Tree(view, filter, open);
  display(key);
  return [filterBar(view, open), live(view, () => exactMatch(view, open)), h('.split', tree.element, pane)];
}
