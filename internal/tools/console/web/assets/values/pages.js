// Shows a collection of any size, a page at a time.

import { escapeGlob, fromText } from '../lib/bytes.js';
import { button, form, h, input } from '../lib/dom.js';
import { live, table } from '../lib/widgets.js';

const pageSize = 100;

/** How long a search goes on without a match before it asks the user, in milliseconds. */
const timeout = 3000;

/** Returns the options of a scan for the elements that contain some bytes. */
export const scanOptions = (text, size) =>
  text ? ['MATCH', `*${escapeGlob(text)}*`, 'COUNT', 5 * size] : ['COUNT', size];

/** Returns the result of fetch for a step of a scan. */
export const scanned = (cursor, rows) => ({ rows, next: cursor === '0' ? null : cursor });

async function fetchPage(fetch, cursor, text) {
  const until = Date.now() + timeout;
  let page = { rows: [], next: cursor };
  do {
    const from = page.next;
    page = await fetch(from, text, pageSize).catch((error) => {
      if (!error.message.includes('the reply is larger')) throw error;
      return fetch(from, text, 1);
    });
  } while (!page.rows.length && page.next !== null && Date.now() < until);
  return page;
}

/**
 * fetch gets a cursor, which is undefined at first, the bytes to search for, and a size. It returns rows, and the next
 * cursor or null. kept holds the position.
 */
export function pages(view, kept, { total, fetch, columns, tools, searchable = true }) {
  kept.cursors ??= [undefined];
  const box = input('Search inside', kept.text);
  let next = null;
  const turn = (cursors) => {
    kept.cursors = cursors;
    body.refresh();
  };
  const back = button('Previous', () => turn(kept.cursors.slice(0, -1)), 'quiet');
  const forward = button('Next', () => turn([...kept.cursors, next]), 'quiet');
  const body = live(view, async () => {
    const page = await fetchPage(fetch, kept.cursors.at(-1), fromText(kept.text ?? ''));
    ({ next } = page);
    back.disabled = kept.cursors.length <= 1;
    forward.disabled = next === null;
    return table(
      page.rows,
      columns,
      next === null ? 'No more results.' : 'No matches yet. Click Next to continue searching.',
    );
  });
  const search = () => {
    kept.text = box.value;
    turn([undefined]);
  };
  return [form(search, h('b', total), searchable && box, h('.tools', back, forward, tools)), body];
}
