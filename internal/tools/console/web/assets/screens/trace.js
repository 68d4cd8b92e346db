// The live trace. The server filters, samples and ends it.

import { post, record } from '../lib/api.js';
import { commandLine, fromText } from '../lib/bytes.js';
import { fill, form, h, input } from '../lib/dom.js';
import { count, micros, plural, size, time } from '../lib/format.js';
import { badge, clientLink, column, data, note, numbers, panel, problem, table } from '../lib/widgets.js';

const maxLines = 1000;

/** The options of TRACE START, which are also the parameters of the URL. */
const filters = {
  command: 'Command',
  key: 'Key pattern',
  client: 'Client name or address',
  user: 'User',
  slower: 'Slower than (µs)',
  sample: 'Sample 1 in N',
};

const lines = (view, entries) =>
  table(
    entries,
    [
      numbers(
        'Time',
        (e) => e['time-usec'],
        (at) => `${time(at / 1e6)}.${at.slice(-6, -3)}`,
      ),
      column('Command', (e) => [e.within && [badge(e.within), ' '], h('span.data', commandLine(e.command))], 'wide'),
      column('Client', (e) => clientLink(view, e.name, e.addr)),
      column('User', (e) => data(e.user)),
      column('DB', (e) => e.db, 'number'),
      numbers(
        'Duration',
        (e) => e.usec,
        (usec) => (usec > 0 ? micros(usec) : '<1 µs'),
      ),
      numbers('Reply size', (e) => e['reply-bytes'], size),
    ],
    'No matching commands.',
  );

/** Shows a trace until it or the view ends. */
async function follow(view, command, status, body) {
  const id = await view.call(...command);
  let entries = [];
  let dropped = 0;
  const report = (state) => fill(status, `${state}: ${plural(entries.length, 'command')}, ${count(dropped)} dropped`);
  try {
    for (let running = true; running && (await view.pause(0.4));) {
      const batch = record(await view.call('TRACE', 'READ', id));
      const others = batch.commands.map(record).filter((e) => e.name !== 'sigrun-console');
      entries = [...others.reverse(), ...entries];
      ({ dropped } = batch);
      running = batch.running === '1';
      report('Running');
      if (others.length || !entries.length) fill(body, lines(view, entries));
    }
  } finally {
    report('Ended');
    post('run', { node: view.node, commands: [['TRACE', 'STOP', id]] }).catch(() => {}); // it also ends by itself
  }
}

export function trace(view) {
  const boxes = Object.entries(filters).map(([name, label]) =>
    input(label, view.params[name], { name, placeholder: null }),
  );
  const labelled = boxes.map((box) => h('label.field.grow', h('span', box.ariaLabel), box));
  const toggle = h('button.primary', 'Start');
  const sent = h('span.data.muted');
  const status = h('span');
  const body = h(
    '',
    note(`A trace ends after 30 seconds or ${count(maxLines)} commands. Text filters support * and ?.`),
  );
  let running = null;
  const submit = async () => {
    if (running) return running.end();
    view.remember(Object.fromEntries(boxes.map((box) => [box.name, box.value || null])));
    const options = boxes.filter((box) => box.value).flatMap((box) => [box.name.toUpperCase(), fromText(box.value)]);
    const command = ['TRACE', 'START', ...options, 'COUNT', maxLines];
    running = view.child();
    fill(sent, commandLine(command));
    fill(toggle, 'Stop');
    await follow(running, command, status, body).catch((error) => running.signal.aborted || fill(body, problem(error)));
    running = null;
    fill(toggle, 'Start');
  };
  return [form(submit, labelled, toggle), panel('Live trace', body, sent, status)];
}
