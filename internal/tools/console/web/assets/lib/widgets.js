// The parts that screens are made of.

import { chunks, isUnknownCommand } from './api.js';
import { show } from './bytes.js';
import { button, fill, h, select } from './dom.js';
import { time } from './format.js';

export const note = (...text) => h('p.note', text);
export const badge = (text, kind = '') => h(`span.badge.${kind}`, text);
export const data = (bytes, limit) => h('span.data', bytes == null ? '' : show(String(bytes), limit));

export function problem(error) {
  if (error.name === 'AbortError') return null;
  if (error instanceof TypeError || error instanceof ReferenceError) reportError(error); // a bug of ours
  if (isUnknownCommand(error)) {
    const [command] = /(sub)?command ['`].*?['`]/.exec(error.message) ?? ['command'];
    return note(`This server does not support the ${command}, which this feature needs.`);
  }
  return h('p.problem', { role: 'alert' }, error.message);
}

export const keyLink = (view, key, db = view.params.db) => h('a', { href: view.href('keys', { key, db }) }, data(key));

export const clientLink = (view, name, addr) =>
  h('a', { href: view.href('clients', { filter: name || addr }) }, data(name || addr));

export const topicLink = (view, topic, text = topic) => h('a.data', { href: view.href('reference', { topic }) }, text);

/** A bar that is filled to a share from 0 to 1. */
export const meter = (share, kind = '') =>
  h(`span.meter.${kind}`, h('span', { style: { width: `${Math.min(share || 0, 1) * 100}%` } }));

/** A row of figures, from pairs of a label and a value. */
export const figures = (...pairs) =>
  h(
    'dl.figures',
    pairs.filter(Boolean).map(([label, value]) => h('', h('dt', label), h('dd', value))),
  );

/**
 * Returns an element with what load returns, or with its error. So one refused command leaves the rest of a screen
 * working. load gets a function that loads again, which the element has as refresh too. every is in seconds.
 */
export function live(view, load, every) {
  const element = h('.live', { 'aria-busy': 'true' });
  let latest = 0;
  let hopeless = false;
  element.refresh = async () => {
    const attempt = ++latest;
    const content = await load(element.refresh).catch((error) => {
      hopeless = error.message.includes('NOPERM') || isUnknownCommand(error);
      return problem(error);
    });
    if (attempt === latest) fill(element, content).removeAttribute('aria-busy');
  };
  const isInUse = () =>
    element.querySelector(':focus-visible, :active') ||
    document.querySelector('dialog') ||
    (!getSelection().isCollapsed && element.contains(getSelection().anchorNode));
  queueMicrotask(async () => {
    await element.refresh();
    while (every && !hopeless && (await view.pause(every))) {
      if (!isInUse()) await element.refresh();
    }
  });
  return element;
}

export const panel = (title, content, ...tools) =>
  h('section.panel', { 'aria-label': title }, h('header', h('h2', title), h('.tools', tools)), h('.content', content));

/** The order that the user has chosen for each table, by its headings. It outlasts a refresh. */
const orders = new Map();

/** A column of text. cell returns the content for a row. */
export const column = (title, cell, kind = '') => ({ title, cell, kind });

/** A column that can be sorted by the numbers that value returns. */
export const numbers = (title, value, format) => ({
  title,
  value,
  kind: 'number',
  cell: (row) => format(value(row), row),
});

export const actions = (cell) => column('', cell, 'actions');

const maxRows = 1000;

/** On a phone, a table with more columns shows each row as a block of labelled values. */
const maxPhoneColumns = 3;

export function table(rows, allColumns, ifEmpty = 'None.') {
  if (!rows.length) return note(ifEmpty);
  const columns = allColumns.filter(Boolean);
  const id = columns.map((c) => c.title).join();
  const element = h(columns.length > maxPhoneColumns ? 'table.stacked' : 'table');
  const sortBy = (index) => {
    const before = orders.get(id);
    orders.set(id, { index, sign: before?.index === index ? -before.sign : -1 });
    draw().querySelector('[aria-sort] button').focus();
  };
  const draw = () => {
    const { index, sign } = orders.get(id) ?? {};
    const value = columns[index]?.value;
    const sorted = value ? rows.toSorted((a, b) => sign * ((value(a) ?? 0) - (value(b) ?? 0))) : rows;
    const heading = (c, i) =>
      h(
        `th.${c.kind}`,
        { 'aria-sort': i === index && (sign > 0 ? 'ascending' : 'descending') },
        c.value ? button(c.title, () => sortBy(i), 'plain') : c.title,
      );
    return fill(
      element,
      rows.length > maxRows && h('caption', `Showing the first ${maxRows} of ${rows.length} rows.`),
      h('thead', h('tr', columns.map(heading))),
      h(
        'tbody',
        sorted.slice(0, maxRows).map((row) =>
          h(
            'tr',
            columns.map((c) => h(`td.${c.kind}`, { 'data-label': c.title || null }, c.cell(row))),
          ),
        ),
      ),
    );
  };
  return draw();
}

/** Returns a reply of any shape on one line. */
export function inline(reply) {
  if (Array.isArray(reply)) return `[${reply.map(inline).join(', ')}]`;
  return reply === null ? 'nil' : (reply.message ?? show(reply));
}

/** A table for a reply of alternating names and values. */
export const properties = (reply) =>
  table(chunks(reply, 2), [
    column('Property', ([name]) => inline(name)),
    column('Value', ([, value = null]) => h('span.data', inline(value)), 'wide'),
  ]);

/** The window of time that a view shows, as options of HISTORY, and a control that changes it. */
export function timeWindow(view) {
  const last = Number(view.params.last) || 600;
  const until = Number(view.params.until) || null;
  const lengths = [
    [600, '10 minutes'],
    [3600, '1 hour'],
    [21600, '6 hours'],
    [86400, '24 hours'],
  ];
  const control = [
    select('Time range', lengths, last, (value) => view.go({ last: value })),
    until && button(`until ${time(until)} ×`, () => view.go({ until: null })),
  ];
  return { last, until, control, options: ['LAST', last, ...(until ? ['UNTIL', until] : [])] };
}

export const eventTable = (events) =>
  table(
    events
      .toSorted((a, b) => a.time - b.time)
      .reverse()
      .slice(0, 50),
    [
      column('Time', (e) => time(e.time)),
      events.some((e) => e.node) && column('Node', (e) => data(e.node)),
      column('Event', (e) => badge(e.event)),
      column('Detail', (e) => show(e.detail), 'wide'),
    ],
    'No events in this period.',
  );
