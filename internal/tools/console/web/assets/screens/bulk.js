// The dialogs that export, expire, delete and import many keys. Each counts the keys before it offers an action.

import { sum } from '../lib/api.js';
import { show } from '../lib/bytes.js';
import { openDialog, setUnlocked } from '../lib/dialog.js';
import { button, fill, h, input, save } from '../lib/dom.js';
import { plural, size } from '../lib/format.js';
import { Job } from '../lib/job.js';
import { state } from '../lib/view.js';
import { data, meter, note, problem } from '../lib/widgets.js';
import { typeName } from '../values/types.js';

// An action that writes needs an unlocked session. One that destroys data also needs the node's name typed.

const keyActions = [
  {
    label: 'Export',
    help: 'Downloads the keys with their values and TTLs as a JSON Lines file.',
    request: { action: 'export' },
    verb: 'Export',
    past: 'Exported',
  },
  {
    label: 'Set TTL',
    help: 'Runs EXPIRE on each key, which replaces any existing TTL.',
    request: { action: 'expire' },
    verb: 'Set TTL',
    past: 'Set the TTL of',
    writes: true,
    destroys: true,
  },
  {
    label: 'Delete',
    help: 'Runs UNLINK on each key. This cannot be undone, so export the keys first if you may need them.',
    request: { action: 'delete' },
    verb: 'Delete',
    past: 'Deleted',
    writes: true,
    destroys: true,
  },
];

const importing = { verb: 'Import', past: 'Imported', writes: true };
const importActions = [
  {
    ...importing,
    label: 'Keep existing keys',
    help: 'Skips the keys that are already in the database. A full cache still evicts keys to make room.',
    request: { action: 'import' },
  },
  {
    ...importing,
    label: 'Overwrite existing keys',
    help: 'Replaces the keys that are already in the database. This cannot be undone.',
    request: { action: 'import', replace: true },
    destroys: true,
  },
];

const field = (label, control) => h('label.field', h('span', label), control);

/** Shows a sentence about a number of keys, followed by some of their names. */
function withSample(sentence, { keys, sample }) {
  if (!sample) return h('p', sentence, '.');
  const names = sample.map((name) => show(name)).join('\n');
  return [h('p', sentence, keys > sample.length ? ', including:' : ':'), h('pre.commands', names)];
}

const describeSkipped = (verb, { skipped }) =>
  Object.entries(skipped ?? {}).map(([why, tally]) =>
    withSample(`${verb} ${plural(tally.keys, 'key')} (${why})`, tally),
  );

const keysSeen = ({ done, skipped }) => done.keys + sum(Object.values(skipped ?? {}), (tally) => tally.keys);

class BulkDialog {
  #counting = null; // the view of the latest count
  #counted = null; // its report, once it is complete
  #file = null;
  #job = null; // an action that is under way
  #hasWritten = false;

  #found = h('');
  #help = h('p.muted');
  #seconds = input('TTL in seconds', '', { placeholder: null, inputmode: 'numeric' });
  #typedName = input('Name of the node', '', { placeholder: null, autocapitalize: 'off' });
  #outcome = h('', { role: 'status' });
  #leave = button('', () => (this.#job ? this.#job.stop() : this.dialog.close()));
  #submit = h('button');

  /** subject is the elements that say which keys are meant. */
  constructor(tree, { title, subject, selection, actions }) {
    Object.assign(this, { view: tree.view.child(), selection, action: actions[0] });
    this.settings = h(
      'fieldset',
      subject,
      this.#found,
      h(
        '.choices',
        { role: 'radiogroup', 'aria-label': 'Action' },
        actions.map((action) => this.#choice(action)),
      ),
      this.#help,
      field('TTL in seconds', this.#seconds),
      field(`Type ${this.view.node} to confirm`, this.#typedName),
    );
    const onsubmit = (event) => {
      event.preventDefault();
      if (!this.#submit.disabled) this.#apply();
    };
    const footer = h('footer', this.#leave, this.#submit);
    this.#update();
    this.dialog = openDialog(
      title,
      h('form.bulk', { onsubmit, oninput: () => this.#update() }, this.settings, this.#outcome, footer),
    );
    this.dialog.addEventListener('cancel', (event) => {
      if (!this.#job) return;
      event.preventDefault(); // Escape stops the job, and the dialog stays to show the result
      this.#job.stop();
    });
    this.dialog.addEventListener('close', () => {
      this.view.end();
      if (this.#hasWritten && !tree.view.signal.aborted) tree.open(null, true);
    });
    this.view.signal.addEventListener('abort', () => this.dialog.close());
  }

  #choice(action) {
    const oninput = () => {
      this.action = action;
      this.#typedName.value = '';
    };
    return h(
      'label',
      h('input', { type: 'radio', name: 'action', checked: action === this.action, oninput }),
      action.label,
    );
  }

  get #mustUnlock() {
    return this.action.writes && !state.session.unlockedSeconds && !state.session.readOnly;
  }

  #update() {
    const { request, help, verb, writes, destroys } = this.action;
    const isForbidden = writes && state.session.readOnly;
    const needsTTL = request.action === 'expire';
    const lacksTTL = needsTTL && !/^[1-9]\d{0,11}$/.test(this.#seconds.value);
    const lacksName = destroys && this.#typedName.value.trim() !== this.view.node;
    const isReady = !this.#job && this.#counted?.done.keys > 0;

    fill(this.#help, isForbidden ? 'This console is read-only.' : [help, lacksTTL && ' Enter a TTL of 1 or more.']);
    this.#seconds.parentElement.hidden = !needsTTL || isForbidden;
    this.#typedName.parentElement.hidden = !destroys || isForbidden;
    this.settings.disabled = this.#job !== null;
    fill(this.#leave, this.#job ? 'Stop' : 'Close');
    fill(this.#submit, this.#mustUnlock ? `Unlock and ${verb[0].toLowerCase()}${verb.slice(1)}` : verb);
    this.#submit.className = destroys ? 'danger' : 'primary';
    this.#submit.disabled = !isReady || isForbidden || lacksTTL || lacksName;
  }

  /** Counts the selected keys in the database, or checks a file and counts its keys. */
  async count(file) {
    this.#counting?.end();
    const counting = this.view.child();
    this.#counting = counting;
    this.#counted = null;
    this.#file = file;
    this.#update();
    const onProgress = ({ done }) => fill(this.#found, h('p', `Counting… ${plural(done.keys, 'key')} so far`));
    onProgress({ done: { keys: 0 } });
    try {
      const report = await new Job(counting, onProgress).run(
        { ...this.selection, action: file ? 'check' : 'count' },
        { file },
      );
      if (report.error || report.stopped) throw new Error(`Cannot continue: ${report.error || 'the count stopped'}.`);
      this.#counted = report;
      const where = report.shards > 1 && ` across all ${report.shards} shards`;
      fill(
        this.#found,
        withSample(['Found ', h('strong', plural(report.done.keys, 'key')), where], report.done),
        describeSkipped('Skipping', report),
      );
    } catch (error) {
      if (!counting.signal.aborted) fill(this.#found, problem(error));
    }
    this.#update();
  }

  async #apply() {
    const { request, writes, past } = this.action;
    const onProgress = (report) =>
      fill(
        this.#outcome,
        meter(keysSeen(report) / keysSeen(this.#counted)),
        h('p', report.stopped && 'Stopping. ', `${past} ${plural(report.done.keys, 'key')} so far…`),
      );
    this.#job = new Job(this.view, onProgress);
    this.#hasWritten ||= writes;
    onProgress({ done: { keys: 0 } });
    this.#update();
    this.#leave.focus();
    try {
      if (this.#mustUnlock) await setUnlocked(true);
      const options = { ...this.selection, ...request, seconds: parseInt(this.#seconds.value, 10) };
      this.#finish(await this.#job.run(options, { file: this.#file, confirm: this.#typedName.value }));
    } catch (error) {
      if (error.code === 'locked') state.session.unlockedSeconds = 0;
      const mayHaveRun = writes && !error.code;
      fill(this.#outcome, problem(error), mayHaveRun && note('Some keys may have been changed.'));
    }
    this.#job = null;
    this.#update();
  }

  #finish(report) {
    const { writes, past } = this.action;
    const isComplete = !report.stopped && !report.error;
    const keys = plural(report.done.keys, 'key');
    let result = `${past} ${keys}.`;
    if (writes) {
      // The count no longer holds, so a further action needs a new dialog.
      this.settings.hidden = true;
      this.#submit.hidden = true;
    } else if (isComplete) {
      const name = exportName(this.selection);
      save(name, report.blob);
      result = `${past} ${keys} to ${name} (${size(report.blob.size)}).`;
    } else {
      result = `The export ended after ${keys}. No file was saved.`;
    }
    fill(
      this.#outcome,
      h('p', h('strong', report.stopped && 'Stopped. ', result)),
      describeSkipped('Skipped', report),
      report.error && problem(new Error(`Error: ${report.error}.`)),
    );
  }
}

function exportName({ folder, match }) {
  const words = (folder || match).slice(0, 60).match(/\w+/g) ?? ['keys'];
  return `${words.join('-')}-${new Date().toLocaleDateString('sv')}.jsonl`;
}

function conditionsOf({ folder, match, type, noTTL, minMemory }) {
  return [
    folder && ['in the folder ', data(folder)],
    /[^*]/.test(match) && ['matching ', data(match)],
    type && `of type ${typeName(type)}`,
    noTTL && 'without a TTL',
    minMemory > 0 && `using at least ${size(minMemory)}`,
  ].filter(Boolean);
}

function openActions(tree, folder) {
  const selection = { ...tree.filter, folder };
  const conditions = conditionsOf(selection);
  selection.all = conditions.length === 0;
  const which = selection.all ? h('strong', 'All keys') : ['Keys ', conditions.map((condition) => [condition, ', '])];
  const subject = h('p', which, ` in database ${tree.view.db}.`);
  new BulkDialog(tree, { title: 'Bulk actions', subject, selection, actions: keyActions }).count();
}

function openImport(tree) {
  const onchange = () => (chooser.files.length ? dialog.count(chooser.files[0]) : dialog.view.end());
  const chooser = h('input', { type: 'file', onchange });
  const dialog = new BulkDialog(tree, {
    title: `Import keys into database ${tree.view.db}`,
    subject: field('A file exported by the console or by sigrun cli', chooser),
    selection: { all: true },
    actions: importActions,
  });
}

/** The buttons for all keys that a tree shows. */
export const bulkBar = (tree) =>
  h(
    '.bulk-bar',
    button('Export, expire or delete all…', () => openActions(tree, '')),
    button('Import…', () => openImport(tree)),
  );

/** The button for one folder of a tree. Only that of the focused row is a tab stop. */
export function folderButton(tree, prefix, isFocused) {
  const title = `Export, expire or delete: ${show(prefix)}`;
  const onclick = (event) => {
    event.stopPropagation(); // the row would open or close
    openActions(tree, prefix);
  };
  return h(
    'button.bulk-folder',
    { type: 'button', title, 'aria-label': title, tabindex: isFocused ? 0 : -1, onclick },
    '…',
  );
}
