import { chunks } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { plural, time } from '../lib/format.js';
import { actions, column, data } from '../lib/widgets.js';
import { cell } from './content.js';
import { entryFields } from './fields.js';
import { pages } from './pages.js';

/** Returns when an entry was added, in Unix seconds, if the server has chosen its ID. */
export const entryTime = (id) => parseInt(id, 10) / 1000;

const maxFields = 100;

export const fieldList = (view, fields) => [
  chunks(fields.slice(0, 2 * maxFields), 2).map(([name, value]) => h('span.pair', data(name, 40), cell(view, value))),
  fields.length > 2 * maxFields && '…',
];

export const entryColumns = (view) => [
  column('ID', ([id]) => data(id)),
  column('Time', ([id]) => time(entryTime(id))),
  column('Fields', ([, fields]) => fieldList(view, fields), 'wide.wrap'),
];

export async function stream(key, kept) {
  const { view, name } = key;
  return pages(view, kept, {
    total: plural(await key.call('XLEN'), 'entry', 'entries'),
    async fetch(from = '+', text, size) {
      const entries = await key.call('XREVRANGE', from, '-', 'COUNT', size);
      const rows = entries.filter(([, fields]) => fields.some((part) => part.includes(text)));
      return { rows, next: entries.length < size ? null : `(${entries.at(-1)[0]}` };
    },
    columns: [...entryColumns(view), actions(([id]) => key.remove([['XDEL', name, id]]))],
    tools: [
      h('a', { href: view.href('queues', { stream: name }) }, 'Groups'),
      key.button('Add', () => ({
        fields: entryFields(),
        commands: (id, pairs) => [['XADD', name, id, ...pairs]],
      })),
    ],
  });
}
