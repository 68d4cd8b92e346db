// The channels of one node: their subscribers, listening and publishing.

import { chunks, isUnknownCommand } from '../lib/api.js';
import { parse, show } from '../lib/bytes.js';
import { changeButton, nameField, valueField } from '../lib/dialog.js';
import { button, fill, form, h, input, select } from '../lib/dom.js';
import { count, size, time } from '../lib/format.js';
import { listen } from '../lib/listen.js';
import { badge, column, data, live, note, numbers, panel, problem, table } from '../lib/widgets.js';
import { cell } from '../values/content.js';

const maxRows = 100;

async function subscribers(view, kind) {
  const prefix = kind === 'shard' ? 'SHARD' : '';
  const names = (await view.call('PUBSUB', `${prefix}CHANNELS`)).sort().slice(0, maxRows);
  return chunks(await view.call('PUBSUB', `${prefix}NUMSUB`, ...names), 2).map(([name, n]) => ({ name, n, kind }));
}

async function showMessages(view, listener, kind, channel, body) {
  let messages = [];
  for await (const batch of listen(listener, kind, channel)) {
    messages = [...batch.map((m) => ({ ...m, at: Date.now() / 1000 })).reverse(), ...messages].slice(0, maxRows);
    fill(
      body,
      table(
        messages,
        [
          column('Time', (m) => time(m.at)),
          column('Channel', (m) => data(m.channel, 40)),
          column('Message', (m) => cell(view, m.message), 'wide'),
          column('Size', (m) => size(m.size), 'number'),
        ],
        'No messages yet.',
      ),
    );
  }
  body.prepend(note('Stopped listening. A subscription ends after 50 seconds or 1,000 messages.'));
}

export function channels(view) {
  const box = input('Channel', '', { class: 'grow' });
  const kinds = select('Kind', ['channel', 'pattern', 'shard']);
  const toggle = h('button', 'Listen');
  const messages = h('');
  let listener = null;
  const submit = async () => {
    if (listener) return listener.end();
    listener = view.child();
    fill(toggle, 'Stop');
    try {
      await showMessages(view, listener, kinds.value, parse(box.value), messages);
    } catch (error) {
      if (!listener.signal.aborted) fill(messages, problem(error));
    }
    listener = null;
    fill(toggle, 'Listen');
  };
  const choose = ({ name, kind }) => {
    box.value = show(name, Infinity);
    kinds.value = kind;
    toggle.focus();
  };
  const list = async () => {
    const sharded = await subscribers(view, 'shard').catch((error) =>
      isUnknownCommand(error) ? [] : Promise.reject(error),
    );
    const label = (row) => [
      button(data(row.name), () => choose(row), 'link'),
      ' ',
      row.kind === 'shard' && badge('shard'),
    ];
    return table(
      [...(await subscribers(view, 'channel')), ...sharded],
      [column('Channel', label, 'wide'), numbers('Subscribers', (row) => row.n, count)],
      'No channels have subscribers.',
    );
  };
  const publish = changeButton(view, 'Publish', () => ({
    title: 'Publish a message',
    verb: 'Publish',
    fields: [nameField('Channel', box.value ? parse(box.value) : undefined), valueField('Message')],
    commands: (channel, message) => [[kinds.value === 'shard' ? 'SPUBLISH' : 'PUBLISH', channel, message]],
  }));
  return panel('Channels', [live(view, list, 5), form(submit, box, kinds, toggle, publish), messages]);
}
