// Strings, which may also be bitmaps and HyperLogLogs.

import { failed } from '../lib/api.js';
import { checkedField, choiceField, nameField, valueField } from '../lib/dialog.js';
import { count } from '../lib/format.js';
import { figures } from '../lib/widgets.js';
import { content, downloadValue, excerpt, maxWhole } from './content.js';

export async function string(key) {
  const { view, name } = key;
  const announced = Number(await key.call('STRLEN'));
  const wanted = announced > maxWhole ? excerpt : maxWhole + 1;
  const bytes = await key.call('GETRANGE', 0, wanted - 1);
  const isWhole = bytes.length < wanted;
  const length = isWhole ? bytes.length : Math.max(announced, wanted);
  const download = downloadValue(key, ['GET', name]);

  if (bytes.startsWith('HYLL')) {
    // With only one key, PFCOUNT would store its result in the value.
    const [distinct] = await view.run([['PFCOUNT', name, name]]);
    if (!failed(distinct)) return [hyperLogLog(key, distinct), await content(view, bytes, length, download)];
  }
  const edit = key.button('Edit', () => ({
    fields: [valueField('Value', bytes)],
    commands: (value) => (value === bytes ? [] : [['SET', name, value, 'XX', 'KEEPTTL']]),
    expect: () => [[['GETRANGE', name, 0, maxWhole], bytes]],
  }));
  const setBit = key.button('Set a bit', () => ({
    fields: [checkedField('Offset', '', /^\d+$/, 'a number'), choiceField('Bit', ['1', '0'])],
    commands: (offset, bit) => [['SETBIT', name, offset, bit]],
  }));
  const isBinary = /[\x00-\x08]/.test(bytes);
  return content(view, bytes, length, isWhole && edit, isBinary && setBit, download);
}

function hyperLogLog(key, distinct) {
  const add = key.button('Add', () => ({
    fields: [nameField('Element')],
    commands: (element) => [['PFADD', key.name, element]],
  }));
  return figures(['HyperLogLog: distinct elements', [`≈ ${count(distinct)} `, add]]);
}
