import { chunks, failed, isUnknownCommand, must, orElse } from '../lib/api.js';
import { nameField, ttlField, valueField } from '../lib/dialog.js';
import { duration, plural, size } from '../lib/format.js';
import { actions, column, data } from '../lib/widgets.js';
import { cell, downloadValue, excerpt } from './content.js';
import { pages, scanned, scanOptions } from './pages.js';

/** Lists the names first, so that a huge value stays on the server. Older servers cannot do that. */
async function scanFields(key, cursor, options) {
  const [names] = await key.view.run([['HSCAN', key.name, cursor, ...options, 'NOVALUES']]);
  if (!failed(names)) return names;
  const [next, pairs] = await key.call('HSCAN', cursor, ...options);
  return [next, chunks(pairs, 2).map(([field]) => field)];
}

async function describe({ view, name }, fields) {
  if (!fields.length) return [];
  const [expiries, ...lengths] = await view.run([
    ['HPEXPIRETIME', name, 'FIELDS', fields.length, ...fields],
    ...fields.map((field) => ['HSTRLEN', name, field]),
  ]);
  // A server without the command has no TTLs of fields. After any other error, they are unknown.
  const hasNoTTLs = failed(expiries) && isUnknownCommand(expiries);
  const rows = fields.map((field, i) => ({
    field,
    length: must(lengths[i]),
    expiry: orElse(expiries, [])[i],
    hasNoTTLs,
  }));
  const small = rows.filter((row) => row.length <= excerpt);
  const values = await view.run(small.map((row) => ['HGET', name, row.field]));
  small.forEach((row, i) => {
    row.value = must(values[i]);
  });
  return rows.filter((row) => row.value !== null);
}

/** HSET removes the TTL of its field, so the same transaction sets that again. */
function edit({ name }, { field, value, expiry = null, hasNoTTLs }) {
  const keepTTL = expiry > 0 ? [['HPEXPIREAT', name, expiry, 'FIELDS', 1, field]] : [];
  const sameTTL = hasNoTTLs ? [] : [[['HPEXPIRETIME', name, 'FIELDS', 1, field], expiry]];
  return {
    fields: [valueField('Value', value)],
    commands: (changed) => (changed === value ? [] : [['HSET', name, field, changed], ...keepTTL]),
    expect: () => [[['HGET', name, field], value], ...sameTTL],
  };
}

const secondsLeft = ({ expiry }) => (expiry > 0 ? String(Math.max(Math.ceil((expiry - Date.now()) / 1000), 1)) : '');

function setTTL({ name }, row) {
  const before = secondsLeft(row);
  const command = (ttl) => [...(ttl ? ['HEXPIRE', name, ttl] : ['HPERSIST', name]), 'FIELDS', 1, row.field];
  return {
    fields: [ttlField(before)],
    commands: (ttl) => (ttl === before ? [] : [command(ttl)]),
    expect: () => [[['HEXISTS', name, row.field], '1']],
  };
}

export async function hash(key, kept) {
  const { view, name } = key;
  const isLoaded = (row) => row.value !== undefined;
  const large = (row) => [`${size(row.length)} `, downloadValue(key, ['HGET', name, row.field])];
  return pages(view, kept, {
    total: plural(await key.call('HLEN'), 'field'),
    async fetch(cursor = '0', text, count) {
      const [next, fields] = await scanFields(key, cursor, scanOptions(text, count));
      return scanned(next, await describe(key, fields));
    },
    columns: [
      column('Field', (row) => data(row.field, 60)),
      column('Value', (row) => (isLoaded(row) ? cell(view, row.value) : large(row)), 'wide'),
      column('TTL', (row) => row.expiry > 0 && duration(secondsLeft(row)), 'number'),
      actions((row) => [
        isLoaded(row) && key.button('Edit', () => edit(key, row), 'quiet'),
        !row.hasNoTTLs && key.button('TTL', () => setTTL(key, row), 'quiet'),
        key.remove([['HDEL', name, row.field]], isLoaded(row) ? [[['HGET', name, row.field], row.value]] : []),
      ]),
    ],
    tools: key.button('Add', () => ({
      fields: [nameField('Field'), valueField('Value')],
      commands: (field, value) => [['HSETNX', name, field, value]],
      expect: (field) => [[['HGET', name, field], null]],
    })),
  });
}
