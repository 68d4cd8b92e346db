import { chunks, must, record } from '../lib/api.js';
import { show } from '../lib/bytes.js';
import { checkedField, nameField, openDialog, valueField } from '../lib/dialog.js';
import { button, h } from '../lib/dom.js';
import { plural } from '../lib/format.js';
import { actions, column, data, live, table } from '../lib/widgets.js';
import { cell } from './content.js';
import { pages } from './pages.js';

function showSimilar(key, element) {
  const load = async () => [
    table(chunks(await key.call('VSIM', 'ELE', element, 'WITHSCORES', 'COUNT', 10), 2), [
      column('Element', ([name]) => data(name), 'wide'),
      column('Similarity', ([, score]) => Number(score).toFixed(4), 'number'),
    ]),
    h('pre.commands', (await key.call('VEMB', element))?.join(' ')),
  ];
  const dialog = openDialog(
    `Similar to ${show(element, 60)}`,
    live(key.view, load),
    h(
      'footer',
      button('Close', () => dialog.close()),
    ),
  );
}

export async function vectorSet(key, kept) {
  const { view, name } = key;
  const info = record(await key.call('VINFO'));
  const rowActions = ([element, attributes]) => [
    button('Similar', () => showSimilar(key, element), 'quiet'),
    key.button(
      'Edit',
      () => ({
        fields: [valueField('Attributes', attributes ?? '')],
        commands: (changed) => (changed === (attributes ?? '') ? [] : [['VSETATTR', name, element, changed]]),
        expect: () => [
          [['VISMEMBER', name, element], '1'],
          [['VGETATTR', name, element], attributes],
        ],
      }),
      'quiet',
    ),
    key.remove([['VREM', name, element]]),
  ];
  return pages(view, kept, {
    total: `${plural(info.size, 'vector')} of ${info['vector-dim']} × ${info['quant-type']}`,
    async fetch(from = '-', text, size) {
      const all = await key.call('VRANGE', from, '+', size);
      const elements = all.filter((element) => element.includes(text));
      const attributes = await view.run(elements.map((element) => ['VGETATTR', name, element]));
      const rows = elements.map((element, i) => [element, must(attributes[i])]);
      return { rows, next: all.length < size ? null : `(${all.at(-1)}` };
    },
    columns: [
      column('Element', ([element]) => data(element, 60)),
      column('Attributes', ([, attributes]) => attributes && cell(view, attributes), 'wide'),
      actions(rowActions),
    ],
    tools: key.button('Add', () => ({
      fields: [nameField('Element'), checkedField('Vector', '', /\d/, 'a list of numbers')],
      commands(element, text) {
        const values = text.match(/[^\s,[\]]+/g);
        const quantization = { int8: 'Q8', bin: 'BIN', f32: 'NOQUANT' }[info['quant-type']];
        return [['VADD', name, 'VALUES', values.length, ...values, element, quantization, 'M', info['hnsw-m']]];
      },
      expect: (element) => [[['VISMEMBER', name, element], '0']],
    })),
  });
}
