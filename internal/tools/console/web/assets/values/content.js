// Shows bytes as text, escapes, hex or bits, or as the back end decodes them. All of these are only views.

import { escape, escapeInvisible, hexDump, toPlainText, wholeCharacters } from '../lib/bytes.js';
import { openDialog } from '../lib/dialog.js';
import { button, fill, h, save, select } from '../lib/dom.js';
import { size } from '../lib/format.js';
import { highlight } from '../lib/json.js';
import { words } from '../lib/view.js';
import { badge, data, live, note, problem } from '../lib/widgets.js';

/** How many bytes of a value are shown. */
export const excerpt = 64 << 10;

/** The size up to which a value is loaded whole, so that it can be decoded and edited. */
export const maxWhole = 1 << 20;

export const jsonBlock = (text) => h('pre.value', text.length > 4 * excerpt ? text : highlight(text));

function bits(bytes) {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 8) {
    const row = Array.from(bytes.slice(at, at + 8), (c) => c.charCodeAt(0).toString(2).padStart(8, '0'));
    lines.push(`${String(at * 8).padStart(6)}  ${row.join(' ').replaceAll('0', '·')}`);
  }
  return lines.join('\n');
}

const plainViews = {
  Text: (bytes) => toPlainText(bytes) ?? escapeInvisible(bytes),
  Escapes: escape,
  Hex: hexDump,
  Bits: bits,
};

/** bytes is the beginning of a value of this length. tools stand beside the choice of the view. */
export async function content(view, bytes, length, ...tools) {
  const isWhole = bytes.length === length && length <= maxWhole;
  const detected = isWhole ? await view.post('decode', { value: bytes }) : { formats: [], choices: [] };
  const start = length > excerpt ? wholeCharacters(bytes.slice(0, excerpt)) : bytes;
  const isText = !/[\x00-\x08\x0e-\x1f]/.test(start);
  const isDecoded = detected.formats.length > 0;
  let chosen = (isDecoded && 'Decoded') || (isText ? 'Text' : 'Hex');

  const body = live(view, async () => {
    if (chosen in plainViews) {
      const rest = length > excerpt && note(`Showing the first ${size(excerpt)} of ${size(length)}.`);
      const hasColumns = chosen === 'Hex' || chosen === 'Bits';
      return [rest, h(hasColumns ? 'pre.value.dump' : 'pre.value', plainViews[chosen](start))];
    }
    const decoded = chosen === 'Decoded' ? detected : await view.post('decode', { value: bytes, format: chosen });
    if (decoded.error) throw new Error(decoded.error);
    return decoded.formats.includes('JSON') ? jsonBlock(decoded.text) : h('pre.value', decoded.text);
  });
  const choose = (name) => {
    chosen = name;
    body.refresh();
  };
  const choices = [...(isDecoded ? ['Decoded'] : []), ...Object.keys(plainViews), ...detected.choices];
  return [
    h(
      '.bar',
      select('View', choices, chosen, choose),
      detected.formats.map((name) => badge(name)),
      h('.tools', tools),
    ),
    body,
  ];
}

/** A cell of a table, which opens its whole value. */
export function cell(view, bytes) {
  const open = () => {
    const dialog = openDialog(
      `Value (${size(bytes.length)})`,
      live(view, () => content(view, bytes, bytes.length)),
      h(
        'footer',
        button('Close', () => dialog.close()),
      ),
    );
  };
  return bytes.length > 40 || /[^ -~]/.test(bytes) ? button(data(bytes), open, 'plain') : data(bytes);
}

/** A button that saves the response to a request as a file. */
export function downloadButton(label, fileName, request) {
  const outcome = h('span');
  const start = button(label, async () => {
    start.disabled = true;
    try {
      save(fileName, await (await request()).blob());
      fill(outcome);
    } catch (error) {
      fill(outcome, problem(error));
    }
    start.disabled = false;
  });
  return [start, outcome];
}

/** The name of a key must not choose the type of the file. */
export const downloadValue = ({ view, name }, command) =>
  downloadButton('Download', `${name.replace(/\W+/g, '-').slice(0, 80)}.bin`, () =>
    view.request('download', { command: words(command) }),
  );
