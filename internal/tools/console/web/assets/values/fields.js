// Dialog fields that are made of other fields. See lib/dialog.js.

import { checkedField, nameField, valueField } from '../lib/dialog.js';
import { button, h } from '../lib/dom.js';

/** One or more field-value pairs. read returns names and values in turn. */
export function pairsField() {
  const pairs = new Set();
  const rows = h('.stack');
  const notifyDialog = () => rows.dispatchEvent(new Event('input', { bubbles: true }));
  let added = 0;
  const add = () => {
    added++;
    const pair = { name: nameField(`Field ${added}`), value: valueField(`Value ${added}`, '', { rows: 1 }) };
    const remove = () => {
      pairs.delete(pair);
      row.remove();
      addButton.focus();
      notifyDialog();
    };
    const row = h('.field-pair', pair.name.element, pair.value.element, button('Remove field', remove, 'quiet'));
    pairs.add(pair);
    rows.append(row);
    row.querySelector('input').focus();
    notifyDialog();
  };
  const readPair = ({ name, value }) => {
    if (!name.read()) throw new Error('Every field needs a name.');
    return [name.read(), value.read()];
  };
  const addButton = button('Add field', add);
  add();
  return { element: h('.stack', rows, h('', addButton)), read: () => [...pairs].flatMap(readPair) };
}

/** The arguments of XADD after the key. */
export const entryFields = () => [
  checkedField('ID', '*', /^(\*|\d+(-(\d+|\*))?)$/, '* for an automatic ID, or of the form 1700000000000-0'),
  pairsField(),
];
