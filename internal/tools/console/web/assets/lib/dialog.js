// Every change goes through a dialog, which shows the commands before it sends them.

import { must, post } from './api.js';
import { commandLine, fromText, parse, show } from './bytes.js';
import { button, fill, h, input, select } from './dom.js';
import { Editor } from './editor.js';
import { state } from './view.js';
import { inline, note, problem } from './widgets.js';

/** Shows a modal dialog, which removes itself when it closes. */
export function openDialog(title, ...content) {
  const dialog = h('dialog', { 'aria-label': title, onclose: () => dialog.remove() }, h('h2', title), content);
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

export async function setUnlocked(unlocked) {
  await post('unlock', { unlocked });
  state.session = await post('session');
  dispatchEvent(new Event('sessionchange'));
}

// A field has an element, and a function that reads its bytes. That throws if they are not valid.

const labelled = (label, ...content) => h('label.field', h('span', label), content);

/** A field for a name. Other bytes than plain text stand in quotes, with escapes. */
export function nameField(label, bytes) {
  const box = input(label, bytes === undefined ? '' : show(bytes, Infinity), { placeholder: null });
  return { element: labelled(label, box), read: () => parse(box.value) };
}

/** A field whose text must match a pattern. expected describes that. */
export function checkedField(label, text, pattern, expected) {
  const box = input(label, text, { placeholder: null });
  const read = () => {
    if (!pattern.test(box.value)) throw new Error(`${label} must be ${expected}.`);
    return fromText(box.value);
  };
  return { element: labelled(label, box), read };
}

export const numberField = (label, text = '') =>
  checkedField(label, text, /^[-+]?(\d+\.?\d*(e[-+]?\d+)?|inf)$/i, 'a number');

/** A TTL of zero would delete, so the field does not take one. */
export const ttlField = (text = '') =>
  checkedField('TTL in seconds', text, /^([1-9]\d*)?$/, 'a positive number, or empty for no TTL');

/** A field for a value of any bytes. options are those of Editor. */
export const valueField = (label, bytes = '', options = {}) => new Editor(label, bytes, options);

export function choiceField(label, choices) {
  const box = select(label, choices);
  return { element: labelled(label, box), read: () => box.value };
}

const maxPreview = 2000;

/**
 * Asks for a change, and makes it. It returns true once that has worked, and false if the user cancels.
 *
 * commands gets the bytes of the fields. send, if given, gets the commands, those bytes, and the typed name of the
 * node. The back end decides what needs an unlocked session or that name, and the dialog then asks for it.
 */
export function perform(view, change) {
  const { title, text, fields = [], commands, verb = 'Save', danger, node = view.node } = change;
  const send = change.send ?? (async (list, values, confirm) => (await view.run(list, confirm)).forEach(must));
  const preview = h('pre.commands');
  const outcome = h('');
  const submit = h(`button.${danger ? 'danger' : 'primary'}`);
  const typedName = input('Name of the node', '', { placeholder: null });
  const confirmation = h('', { hidden: !change.confirm }, labelled(`Type ${node} to confirm`, typedName));
  let locked = !state.session.unlockedSeconds && !state.session.readOnly;
  let lines = '';

  const update = () => {
    fill(submit, locked ? `Unlock and ${verb.toLowerCase()}` : verb);
    try {
      lines =
        change.preview ??
        commands(...fields.map((field) => field.read()))
          .map(commandLine)
          .join('\n');
      fill(preview, lines.slice(0, maxPreview) || 'Nothing has changed.', lines.length > maxPreview && '…');
    } catch (error) {
      lines = '';
      fill(preview, error.message);
    }
    submit.disabled = !lines || state.session.readOnly;
  };
  const onsubmit = async (event) => {
    event.preventDefault();
    if (submit.disabled) return;
    submit.disabled = true;
    try {
      const values = fields.map((field) => field.read());
      if (locked) await setUnlocked(true);
      await send(commands(...values), values, typedName.value);
      dialog.close('done');
    } catch (error) {
      locked = error.code === 'locked';
      if (error.code === 'confirm') confirmation.hidden = false;
      fill(outcome, problem(error), error.code === 'conflict' && describeConflict(error));
      update();
      (confirmation.hidden ? submit : typedName).focus();
    }
  };
  const onkeydown = (event) => event.key === 'Enter' && (event.ctrlKey || event.metaKey) && onsubmit(event);

  update();
  const dialog = openDialog(
    title,
    h(
      'form',
      { onsubmit, onkeydown, oninput: update },
      text && h('', text),
      fields.map((field) => field.element),
      confirmation,
      preview,
      outcome,
      state.session.readOnly && note('This console is read-only.'),
      h(
        'footer',
        button('Copy command', () => navigator.clipboard.writeText(lines), 'quiet'),
        button('Cancel', () => dialog.close()),
        submit,
      ),
    ),
  );
  view.signal.addEventListener('abort', () => dialog.close());
  return new Promise((resolve) => dialog.addEventListener('close', () => resolve(dialog.returnValue === 'done')));
}

const describeConflict = ({ found }) =>
  note('Nothing was saved. ', found != null && ['Current value: ', h('span.data', inline(found))]);

/** A button that performs the change that describe returns, and then calls done. */
export const changeButton = (view, label, describe, done, kind) =>
  button(label, async () => (await perform(view, describe())) && done?.(), kind);
