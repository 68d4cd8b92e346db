// The prompt below every screen. The back end completes and formats as sigrun cli does.

import { perform } from '../lib/dialog.js';
import { button, fill, h, verbatim } from '../lib/dom.js';
import { state } from '../lib/view.js';
import { problem } from '../lib/widgets.js';

const keptLines = 100;
const historyName = 'sigrun-history';

/** Converts the cli's colours. It has escaped all control characters of the data, so these are its own. */
function colours(text) {
  const [plain, ...painted] = text.split('\x1b[');
  return [plain, painted.map((part) => h(`span.c${parseInt(part, 10)}`, part.slice(part.indexOf('m') + 1)))];
}

function commonPrefix(words) {
  let [prefix] = words;
  while (!words.every((word) => word.startsWith(prefix))) prefix = prefix.slice(0, -1);
  return prefix;
}

export class Prompt {
  #tab = crypto.getRandomValues(new Uint32Array(2)).join();
  #target = {};
  #followed = '';
  #transaction = false;
  #running = null; // the view of the command that is under way
  #history = JSON.parse(sessionStorage.getItem(historyName)) ?? [];
  #recalled = 0; // how far the user has gone back in the history

  #label = h('span.data.muted');
  #log = h('.log', { role: 'log' });
  #hint = h('.hint');
  #everywhere = h('input', { type: 'checkbox' });
  #scope = h('label', { hidden: true }, this.#everywhere, ' All primaries');
  #cancel = h('button', { hidden: true, onclick: () => this.#running?.end() }, 'Cancel');
  #box = h('textarea', {
    'aria-label': 'Command',
    placeholder: 'Type a command, or help',
    rows: 1,
    ...verbatim,
    onfocus: () => this.element.classList.add('open'),
    oninput: () => this.#suggest(false),
    onkeydown: (event) => this.#onKey(event),
  });

  element = h(
    'section.prompt',
    { 'aria-label': 'Prompt' },
    this.#log,
    h(
      '.line',
      this.#label,
      this.#box,
      this.#cancel,
      this.#scope,
      button('Hide', () => this.#hide(), 'quiet.hide'),
    ),
    this.#hint,
  );

  constructor(root) {
    this.root = root;
  }

  focus() {
    this.#box.focus();
  }

  /** Goes to the node and the database of a view if they have changed, except in a transaction. */
  async follow({ node, db }) {
    if (this.#transaction || this.#followed === `${node} ${db}`) return;
    this.#followed = `${node} ${db}`;
    this.#target = { node, db };
    this.#drawLabel();
    this.#scope.hidden = (await state.status).mode !== 'cluster';
  }

  #hide() {
    this.element.classList.remove('open');
  }

  #drawLabel() {
    const { node, db } = this.#target;
    fill(this.#label, `${node}${db ? `[${db}]` : ''}${this.#transaction ? '(TX)' : ''}>`);
  }

  #setLine(text) {
    this.#box.value = text;
    this.#suggest(false);
  }

  #onKey(event) {
    const { value, selectionStart, selectionEnd } = this.#box;
    const action = {
      Enter: !event.shiftKey && !event.isComposing && (() => this.#submit()),
      Tab: !event.shiftKey && value !== '' && (() => this.#suggest(true)),
      ArrowUp: !value.slice(0, selectionStart).includes('\n') && (() => this.#recall(1)),
      ArrowDown: !value.slice(selectionStart).includes('\n') && (() => this.#recall(-1)),
      Escape: () => this.#hide(),
      c: event.ctrlKey && selectionStart === selectionEnd && this.#running && (() => this.#running.end()),
    }[event.key];
    if (!action) return;
    event.preventDefault();
    action();
  }

  #recall(step) {
    const to = this.#recalled + step;
    if (to < 0 || to > this.#history.length) return;
    this.#recalled = to;
    this.#setLine(to ? this.#history.at(-to) : '');
  }

  /** Shows what may follow. With complete, it also extends the last word as far as that is clear. */
  async #suggest(complete) {
    const line = this.#box.value;
    this.#box.rows = Math.min(line.split('\n').length, 10);
    const answer =
      line && (await this.root.post('complete', { ...this.#target, line, names: complete }).catch(() => ''));
    if (line !== this.#box.value) return;
    const { hint = '', mistake, typed, choices = [] } = answer;
    const names = choices.map((choice) => choice.text);
    const start = line.slice(0, line.length - typed?.length);
    if (complete && names.length === 1) return this.#setLine(`${start}${names[0]} `);
    if (complete && names.length > 1 && commonPrefix(names).length > typed.length) {
      this.#box.value = start + commonPrefix(names);
    }
    const listsChoices = names.length > 0 && (complete || !hint);
    fill(this.#hint, h(mistake && !listsChoices ? 'span.c31' : 'span', listsChoices ? names.join('  ') : hint));
  }

  async #submit() {
    const line = this.#box.value;
    if (!line.trim() || this.#running) return;
    this.#setLine('');
    this.#recalled = 0;
    if (line.trim() === 'clear') return fill(this.#log);
    const entry = h('pre', h('b', `> ${line}\n`));
    fill(this.#log, [...this.#log.children].slice(-keptLines), entry);
    entry.scrollIntoView();
    this.#running = this.root.child(this.#target);
    this.#cancel.hidden = false;
    try {
      await this.#send(line, entry);
    } catch (error) {
      await this.#recover(error, line, entry);
    }
    this.#running = null;
    this.#cancel.hidden = true;
    this.#drawLabel();
    this.#log.scrollTop = this.#log.scrollHeight;
  }

  async #send(line, entry, confirm) {
    const width = Math.floor(this.element.clientWidth / 7.6);
    const body = {
      tab: this.#tab,
      line,
      width,
      transaction: this.#transaction,
      allPrimaries: this.#everywhere.checked,
    };
    const { output, db, transaction, secret } = await this.#running.post('prompt', body, confirm);
    this.#target.db = db;
    this.#transaction = transaction;
    entry.append(h('span', colours(output)));
    if (secret || line.length > 10_000 || line === this.#history.at(-1)) return;
    this.#history = [...this.#history.slice(-keptLines), line];
    sessionStorage.setItem(historyName, JSON.stringify(this.#history));
  }

  async #recover(error, line, entry) {
    if (error.code === 'quote') {
      entry.remove();
      this.#setLine(`${line}\n${this.#box.value}`);
    } else if (error.code === 'locked' || error.code === 'confirm') {
      await this.#ask(error, line, entry);
    } else {
      if (error.code === 'transaction') this.#transaction = false;
      entry.append(problem(error) ?? h('span.muted', 'Cancelled. The command may have run.'));
    }
  }

  /** Asks for what the back end needs before it sends the line. */
  async #ask(error, line, entry) {
    let isPending = false;
    const sent = await perform(this.#running, {
      title: error.message,
      verb: 'Send',
      confirm: error.code === 'confirm',
      node: this.#everywhere.checked && !this.#transaction ? 'all primaries' : this.#target.node,
      preview: line,
      commands: () => [],
      send: (commands, values, confirm) => {
        isPending = true;
        return this.#send(line, entry, confirm).catch((refusal) => {
          isPending = refusal.code !== 'locked' && refusal.code !== 'confirm';
          throw refusal;
        });
      },
    });
    if (sent) return;
    this.#running.end();
    entry.append(h('span.muted', isPending ? 'Cancelled. The command may have run.' : 'Not sent.'));
  }
}
