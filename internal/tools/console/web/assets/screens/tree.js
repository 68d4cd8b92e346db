// The tree of prefixes. It follows the treegrid pattern of WAI-ARIA: one row has the focus, and arrows move it.

import { button, fill, h } from '../lib/dom.js';
import { count, percent, plural, size } from '../lib/format.js';
import { data, meter, note, problem } from '../lib/widgets.js';
import { bulkBar, folderButton } from './bulk.js';
import { typeBadge, typesOf } from '../values/types.js';

const orders = {
  Prefix: (a, b) => (a.prefix < b.prefix ? -1 : 1),
  Keys: (a, b) => b.keys - a.keys,
  Memory: (a, b) => b.memory - a.memory,
  'On disk': (a, b) => b.cold - a.cold,
  'No TTL': (a, b) => b.noTTL / b.keys - a.noTTL / a.keys,
};

const sizeOf = (folder) => folder.memory + folder.cold;

/** How many new keys one request for more looks for. */
const batch = 50;

export class Tree {
  #status = h('header');
  #content = h('.content', { onkeydown: (event) => this.#onKey(event) });
  element = h('section.panel.tree', { 'aria-label': 'Prefixes' }, this.#status, bulkBar(this), this.#content);

  #tree = null; // as the back end has sent it
  #counting = null; // the view of a count that is under way
  #error = null;
  #order = 'Memory';
  #expanded = new Map(); // by prefix, where the user has decided
  #listings = new Map(); // by prefix: the keys beyond the largest ones
  #types = new Map(); // by key name; undefined while the request is under way
  #rows = [];
  #focused = null; // the id of a row
  #selected = null; // the name of a key

  /** open is called with the name of the key that the user has chosen. */
  constructor(view, filter, open) {
    Object.assign(this, { view, filter, open });
    this.toggle = button('', () => (this.#counting ? this.#counting.end() : this.count(true)), 'quiet');
    this.summary = h('.summary');
    fill(this.#status, this.summary, this.toggle);
    this.count(false);
  }

  select(name) {
    this.#selected = name;
    this.#draw();
  }

  /** Asks for the tree until it is complete. Without fresh, a recent one will do. */
  async count(fresh) {
    this.#counting?.end();
    const counting = this.view.child();
    this.#counting = counting;
    this.#error = null;
    this.#listings.clear();
    this.#types.clear();
    this.#draw();
    try {
      this.#tree = await counting.post('tree', { ...this.filter, fresh });
      while (!this.#tree.complete) {
        this.#draw();
        await counting.pause(0.2);
        this.#tree = await counting.post('tree', this.filter);
      }
    } catch (error) {
      this.#error = error;
    }
    if (this.#counting === counting) this.#counting = null;
    this.#draw();
  }

  async #listMore(folder) {
    const listing = this.#listings.get(folder.prefix) ?? { keys: new Map(), next: {}, looked: 0 };
    this.#listings.set(folder.prefix, listing);
    if (listing.running) return listing.running.end();
    listing.running = this.view.child();
    const wanted = Math.min(listing.keys.size + batch, Math.max(folder.keys, listing.keys.size + 1));
    try {
      while (listing.next && listing.keys.size < wanted && (await listing.running.pause(0))) {
        this.#draw();
        const page = await listing.running.post('list', { ...this.filter, prefix: folder.prefix, from: listing.next });
        for (const key of page.keys) listing.keys.set(key.name, key);
        this.#tree.missing = [...new Set([...this.#tree.missing, ...page.missing])];
        listing.next = page.next;
        listing.looked += page.looked;
      }
    } catch (error) {
      this.#error = error;
    }
    listing.running = null;
    this.#draw();
  }

  /** PREFIXES does not return types, so they are fetched for the keys that become visible. */
  async #loadTypes() {
    const names = this.#rows.map((row) => row.name).filter((name) => name !== undefined && !this.#types.has(name));
    if (!names.length) return;
    for (const name of names) this.#types.set(name, undefined);
    const types = await typesOf(this.view, names).catch(() => []); // the rows are usable without types
    names.forEach((name, i) => this.#types.set(name, types[i] ?? 'none'));
    this.#draw();
  }

  #keyRow(key, level, folder) {
    const activate = () => this.open(key.name);
    return {
      id: `key ${key.name}`,
      name: key.name,
      label: data(key.name),
      memory: key.memory,
      level,
      folder,
      activate,
    };
  }

  /** Yields the visible rows beneath a folder. */
  *#rowsOf(parent, level) {
    for (let folder of parent.children?.toSorted(orders[this.#order]) ?? []) {
      while (folder.children?.length === 1) [folder] = folder.children; // a chain takes one row
      if (folder.keys === 1 && folder.largest) {
        yield this.#keyRow(folder.largest[0], level, folder);
        continue;
      }
      const expanded = this.#expanded.get(folder.prefix) ?? parent.children.length === 1;
      const activate = () => this.#expanded.set(folder.prefix, !expanded);
      const label = data(folder.prefix);
      yield { id: `folder ${folder.prefix}`, label, level, folder, expanded, activate };
      if (expanded) yield* folder.children ? this.#rowsOf(folder, level + 1) : this.#keysOf(folder, level + 1);
    }
  }

  *#keysOf(folder, level) {
    const listing = this.#listings.get(folder.prefix);
    const keys = new Map([...(folder.largest ?? []).map((key) => [key.name, key]), ...(listing?.keys ?? [])]);
    for (const key of keys.values()) yield this.#keyRow(key, level);
    if (keys.size >= folder.keys || listing?.next === null) return;
    const text = listing?.running
      ? `Scanned ${count(listing.looked)} keys… Stop`
      : `${listing ? '' : 'The largest '}${keys.size} of ${count(folder.keys)}. Show more`;
    yield { id: `more ${folder.prefix}`, label: h('span.more', text), level, activate: () => this.#listMore(folder) };
  }

  #activate(row) {
    this.#focused = row.id;
    row.activate();
    this.#draw();
  }

  get #hasCold() {
    return this.#tree.root.cold > 0;
  }

  /** The server reports the bytes on disk only for folders. */
  #drawSizes({ folder, memory = folder?.memory }, about) {
    return [
      h('td.number', memory !== undefined && about + size(memory)),
      this.#hasCold && h('td.number', folder && about + size(folder.cold)),
    ];
  }

  #drawRow(row, isFocused) {
    const { folder } = row;
    const about = folder && !this.#tree.complete ? '≈ ' : '';
    const colspan = this.#hasCold && !folder && !('name' in row) && 3; // "Show more" needs the room
    const attributes = {
      tabindex: isFocused ? 0 : -1,
      'aria-level': row.level,
      'aria-expanded': row.expanded?.toString(),
      'aria-selected': row.name === this.#selected,
      onclick: () => this.#activate(row),
    };
    return h(
      'tr',
      attributes,
      h('td.wide', { colspan, style: { paddingLeft: `${row.level * 16 - 6}px` } }, row.label),
      h('td.number', 'name' in row ? typeBadge(this.#types.get(row.name)) : folder && about + count(folder.keys)),
      !colspan && this.#drawSizes(row, about),
      h('td.share', folder && meter(sizeOf(folder) / sizeOf(this.#tree.root))),
      h('td.number.no-ttl', folder && percent((100 * folder.noTTL) / folder.keys)),
      h('td', row.expanded !== undefined && folderButton(this, folder.prefix, isFocused)),
    );
  }

  #drawTable() {
    const heading = (name, kind) => {
      const sort = () => {
        this.#order = name;
        this.#draw();
      };
      const direction = name === 'Prefix' ? 'ascending' : 'descending';
      return h(`th.${kind}`, { 'aria-sort': name === this.#order && direction }, button(name, sort, 'plain'));
    };
    const focused = this.#focusedIndex();
    return h(
      'table',
      { role: 'treegrid', 'aria-label': 'Keys by prefix' },
      h(
        'thead',
        h(
          'tr',
          heading('Prefix', ''),
          heading('Keys', 'number'),
          heading('Memory', 'number'),
          this.#hasCold && heading('On disk', 'number'),
          h('th.share'),
          heading('No TTL', 'number.no-ttl'),
          h('th', { 'aria-label': 'Actions' }),
        ),
      ),
      h(
        'tbody',
        this.#rows.map((row, i) => this.#drawRow(row, i === focused)),
      ),
    );
  }

  #drawSummary() {
    const { root, progress = 0, complete, missing } = this.#tree ?? {};
    if (complete && !this.#counting) {
      return [
        h('h2', plural(root.keys, 'key')),
        this.#hasCold ? `${size(sizeOf(root))} in total` : size(root.memory),
        missing.length > 0 ? 'incomplete' : 'all counted',
      ];
    }
    const state = this.#counting ? 'Counting' : 'Stopped';
    return [h('h2', state), meter(progress), `${percent(100 * progress)} · numbers are estimates`];
  }

  #draw() {
    const hadFocus = this.#content.contains(document.activeElement);
    const { scrollTop } = this.#content;
    this.#rows = this.#tree ? [...this.#rowsOf(this.#tree.root, 1)] : [];
    this.#loadTypes();
    const isBusy = this.#counting || [...this.#types.values()].includes(undefined);
    this.element.ariaBusy = isBusy ? 'true' : null;
    fill(
      this.summary,
      this.#drawSummary().map((part) => h('', part)),
    );
    fill(this.toggle, this.#counting ? 'Cancel' : 'Count again');
    const ifEmpty = this.#tree?.complete ? 'No keys found.' : 'No keys found yet.';
    fill(
      this.#content,
      this.#error && problem(this.#error),
      this.#tree?.missing.map((why) => problem(new Error(`Incomplete: ${why}`))),
      this.#rows.length ? this.#drawTable() : this.#tree && note(ifEmpty),
    );
    this.#content.scrollTop = scrollTop;
    if (hadFocus) this.#content.querySelector('tr[tabindex="0"]')?.focus({ preventScroll: true });
  }

  #focusedIndex() {
    return Math.max(
      this.#rows.findIndex((row) => row.id === this.#focused),
      0,
    );
  }

  #onKey(event) {
    if (!event.target.matches('tr')) return;
    const at = this.#focusedIndex();
    const row = this.#rows[at];
    const move = (to) => {
      this.#focused = (this.#rows[to] ?? row).id;
      this.#draw();
      document.activeElement.scrollIntoView({ block: 'nearest' });
    };
    const parent = this.#rows.findLastIndex((other, i) => i < at && other.level < row.level);
    const action = {
      ArrowDown: () => move(at + 1),
      ArrowUp: () => move(at - 1),
      ArrowRight: () => (row.expanded === false ? this.#activate(row) : move(at + 1)),
      ArrowLeft: () => (row.expanded ? this.#activate(row) : move(parent)),
      Home: () => move(0),
      End: () => move(this.#rows.length - 1),
      Enter: () => this.#activate(row),
    }[event.key];
    if (!action) return;
    event.preventDefault();
    action();
  }
}
