// A text area for a value, which helps with JSON. The colours come from a copy of the text that lies beneath the
// transparent text area. So selection, undo and input methods remain those of the browser.

import { escapeInvisible, fromText, toPlainText, toText, unescape } from './bytes.js';
import { button, fill, h, verbatim } from './dom.js';
import { closes, findError, format, highlight, indentUnit, minify, opens, tokenize } from './json.js';

/** Highlighting a longer text at each keystroke would make typing lag. */
const maxHighlighted = 30_000;

/** Chromium makes an undoable insertion line by line, which freezes the page for thousands of lines. */
const maxUndoableLines = 200;

const pairs = { '{': '}', '[': ']', '"': '"' };

/** Matches the start of an object or an array, but not "{user}:1" or "[INFO] started". */
const looksLikeJSON = /^\s*(\{\s*(["}]|$)|\[\s*([-\d"{[\]]|true|false|null|$))/;

/** An unclosed string swallows the word that follows it. */
const endsInString = (line) => tokenize(`${line} word`).at(-1).kind === 'string';

/**
 * Returns what a key does, or null to leave it to the browser. before is the line up to the caret, and after is the
 * text that follows. The edit replaces left and right characters around the caret with head, the caret, and tail.
 */
function editFor(key, before, after) {
  const next = after.charAt(0);
  const previous = before.slice(-1);
  const isBetweenPair = pairs[previous] === next;
  if (endsInString(before)) {
    const endsString = next === '"' && !endsInString(before + next);
    if (key === '"' && endsString) return { right: 1, head: key };
    const isEmpty = tokenize(before).at(-1).text === '"' && endsString;
    return key === 'Backspace' && isEmpty ? { left: 1, right: 1 } : null;
  }
  if (key === 'Enter') {
    const newline = `\n${/^\s*/.exec(before)[0]}`;
    return opens(previous) ? { head: newline + indentUnit, tail: isBetweenPair ? newline : '' } : { head: newline };
  }
  if (key === 'Backspace' && isBetweenPair) return { left: 1, right: 1 };
  if (closes(key) && key === next) return { right: 1, head: key };
  if (closes(key) && !before.trim()) {
    const line = before.slice(indentUnit.length) + key;
    const isOnNextLine = after.startsWith(`\n${line}`); // where Enter has put it
    return { left: before.length, right: isOnNextLine ? line.length + 1 : 0, head: line };
  }
  const touchesWord = /\w/.test(previous) || /[^\s,:}\]]/.test(next);
  return key in pairs && !touchesWord ? { head: key, tail: pairs[key] } : null;
}

export class Editor {
  #box;
  #copy = h('pre', { 'aria-hidden': 'true' });
  #status = h('span', { role: 'status' });
  #buttons = [
    button('Format', () => this.#rewrite(format), 'quiet'),
    button('Minify', () => this.#rewrite(minify), 'quiet'),
  ];
  #toolbar = h('.toolbar', this.#status, h('.tools', this.#buttons));
  #usesEscapes; // because a text area would change or hide a byte, as it does with a carriage return
  #requiresJSON;
  #isJSON = false;
  #error = null; // as findError returns it, with an offset into the text area
  #isReplacing = false;

  /** With requiresJSON, read throws at a syntax error. Otherwise, help with JSON starts once the text looks like it. */
  constructor(label, bytes, { requiresJSON = false, rows = bytes.length > 200 ? 14 : 5 } = {}) {
    const text = toPlainText(bytes);
    this.#usesEscapes = text === null;
    this.#requiresJSON = requiresJSON;
    this.#box = h('textarea', {
      'aria-label': label,
      rows,
      ...verbatim,
      oninput: (event) => (this.#isReplacing ? event.stopPropagation() : this.#update()),
      onkeydown: (event) => this.#onKey(event),
      onscroll: () => this.#alignCopy(),
      onselectionchange: () => this.#paint(),
    });
    this.#box.value = text ?? escapeInvisible(bytes);
    const title = this.#usesEscapes ? `${label} (with escapes such as \\r, \\x00 and \\\\)` : label;
    this.element = h('.field', h('span', title), h('.editor', this.#copy, this.#box), this.#toolbar);
    this.#update();
  }

  /** Returns the bytes of the value. It throws if they are not valid. */
  read() {
    if (this.#requiresJSON && this.#error) throw new Error('The value must be valid JSON.');
    return (this.#usesEscapes ? unescape : fromText)(this.#box.value);
  }

  /** Returns the text without the editor's escapes, or null if it has a bad escape or is not UTF-8. */
  #source() {
    try {
      return this.#usesEscapes ? toText(unescape(this.#box.value)) : this.#box.value;
    } catch {
      return null;
    }
  }

  #escape(source) {
    return this.#usesEscapes ? escapeInvisible(fromText(source)) : source;
  }

  #update() {
    const source = this.#source();
    const staysJSON = this.#isJSON && /^\s*[{[]/.test(source);
    this.#isJSON = source !== null && (this.#requiresJSON || staysJSON || looksLikeJSON.test(source));
    const error = this.#isJSON ? findError(source) : null;
    this.#error = error && { ...error, at: this.#escape(source.slice(0, error.at)).length };
    this.#toolbar.hidden = !this.#isJSON;
    for (const each of this.#buttons) each.disabled = error !== null;
    fill(this.#status, error ? this.#errorLink(this.#error) : h('span.good', 'Valid JSON'));
    this.#paint();
  }

  #errorLink({ at, message }) {
    const lines = this.#box.value.slice(0, at).split('\n');
    const jump = () => this.#moveCaret(at);
    return button(`Line ${lines.length}, column ${[...lines.at(-1)].length + 1}: ${message}`, jump, 'plain.bad');
  }

  #paint() {
    const { value, selectionStart: caret } = this.#box;
    const isPainted = this.#isJSON && value.length <= maxHighlighted;
    // Unlike the text area, the copy gives an empty last line no height.
    fill(this.#copy, isPainted && [highlight(value, { caret, errorAt: this.#error?.at }), '\n']);
    this.#alignCopy();
  }

  #alignCopy() {
    this.#copy.scrollTop = this.#box.scrollTop;
  }

  #moveCaret(to) {
    this.#box.setSelectionRange(to, to);
    this.#box.blur(); // a text area scrolls to its caret when it gains the focus
    this.#box.focus();
  }

  #rewrite(transform) {
    this.#replace(0, this.#box.value.length, this.#escape(transform(this.#source())), 0);
  }

  #onKey(event) {
    const { value, selectionStart: at, selectionEnd } = this.#box;
    const isShortcut = (event.ctrlKey || event.metaKey) && !event.altKey; // AltGr may arrive as Ctrl and Alt
    if (!this.#isJSON || isShortcut || event.isComposing || at !== selectionEnd) return;
    const edit = editFor(event.key, value.slice(0, at).split('\n').at(-1), value.slice(at));
    if (!edit) return;
    event.preventDefault();
    const { left = 0, right = 0, head = '', tail = '' } = edit;
    this.#replace(at - left, at + right, head + tail, at - left + head.length);
  }

  #replace(start, end, text, caret) {
    this.#box.focus();
    this.#box.setSelectionRange(start, end);
    // Only execCommand keeps the undo history. It may fire an input event for each line, so those are held back.
    this.#isReplacing = true;
    const isUndoable = text.split('\n').length <= maxUndoableLines;
    const isDone = isUndoable && document.execCommand(text ? 'insertText' : 'delete', false, text);
    if (!isDone) this.#box.setRangeText(text);
    this.#isReplacing = false;
    this.#moveCaret(caret);
    this.#box.dispatchEvent(new Event('input', { bubbles: true }));
  }
}
