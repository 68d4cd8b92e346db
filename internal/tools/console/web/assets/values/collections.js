// Lists, sets, sorted sets with places, arrays and path hashes.

import { chunks } from '../lib/api.js';
import { checkedField, choiceField, nameField, numberField, valueField } from '../lib/dialog.js';
import { button, h, select } from '../lib/dom.js';
import { plural } from '../lib/format.js';
import { actions, column, data } from '../lib/widgets.js';
import { cell } from './content.js';
import { pages, scanned, scanOptions } from './pages.js';

/** A button that replaces a value. write returns the commands for the new one. */
const editButton = (key, value, expected, write) =>
  key.button(
    'Edit',
    () => ({
      fields: [valueField('Value', value)],
      commands: (changed) => (changed === value ? [] : write(changed)),
      expect: () => expected,
    }),
    'quiet',
  );

export async function list(key, kept) {
  const { view, name } = key;
  const rowActions = ({ index, value }) => {
    const expected = [[['LINDEX', name, index], value]];
    const marker = `removed-${crypto.getRandomValues(new Uint32Array(3)).join('-')}`; // LREM goes by value
    return [
      editButton(key, value, expected, (changed) => [['LSET', name, index, changed]]),
      key.remove(
        [
          ['LSET', name, index, marker],
          ['LREM', name, 1, marker],
        ],
        expected,
      ),
    ];
  };
  return pages(view, kept, {
    total: plural(await key.call('LLEN'), 'element'),
    async fetch(from = 0, text, size) {
      const values = await key.call('LRANGE', from, from + size - 1);
      const rows = values.map((value, i) => ({ index: from + i, value })).filter((row) => row.value.includes(text));
      return { rows, next: values.length < size ? null : from + size };
    },
    columns: [
      column('Index', (row) => row.index, 'number'),
      column('Value', (row) => cell(view, row.value), 'wide'),
      actions(rowActions),
    ],
    tools: key.button('Add', () => ({
      fields: [
        valueField('Value'),
        choiceField('Position', [
          ['RPUSH', 'At the end'],
          ['LPUSH', 'At the beginning'],
        ]),
      ],
      commands: (value, command) => [[command, name, value]],
    })),
  });
}

export async function set(key, kept) {
  const { view, name } = key;
  const rowActions = (member) => [
    // The new member comes first. Otherwise the key would go with its last member, and lose its TTL.
    editButton(key, member, [[['SISMEMBER', name, member], '1']], (changed) => [
      ['SADD', name, changed],
      ['SREM', name, member],
    ]),
    key.remove([['SREM', name, member]]),
  ];
  return pages(view, kept, {
    total: plural(await key.call('SCARD'), 'member'),
    fetch: async (cursor = '0', text, size) =>
      scanned(...(await key.call('SSCAN', cursor, ...scanOptions(text, size)))),
    columns: [column('Member', (member) => cell(view, member), 'wide'), actions(rowActions)],
    tools: key.button('Add', () => ({
      fields: [valueField('Member')],
      commands: (member) => [['SADD', name, member]],
    })),
  });
}

async function fetchMembers(key, order, cursor, text, size) {
  if (text) {
    const [next, pairs] = await key.call('ZSCAN', cursor, ...scanOptions(text, size));
    // ZSCAN may spell a score in another way than ZSCORE, with which an edit compares it.
    const members = chunks(pairs, 2).map(([member]) => member);
    const scores = members.length ? await key.call('ZMSCORE', ...members) : [];
    return scanned(
      next,
      members.map((member, i) => [member, scores[i]]),
    );
  }
  const command = order === 'highest' ? 'ZREVRANGE' : 'ZRANGE';
  const rows = chunks(await key.call(command, cursor, cursor + size - 1, 'WITHSCORES'), 2);
  return { rows, next: rows.length < size ? null : cursor + size };
}

export async function sortedSet(key, kept) {
  const { view, name } = key;
  const asPlaces = kept.order === 'places';
  const numbers = (values = []) =>
    (asPlaces ? ['Longitude', 'Latitude'] : ['Score']).map((label, i) => numberField(label, values[i]));
  const store = (member, values) => [[asPlaces ? 'GEOADD' : 'ZADD', name, ...values, member]];
  const rowActions = ([member, score, place = [score]]) => [
    key.button(
      'Edit',
      () => ({
        fields: numbers(place),
        commands: (...values) => (values.join() === place.join() ? [] : store(member, values)),
        expect: () => [[['ZSCORE', name, member], score]],
      }),
      'quiet',
    ),
    key.remove([['ZREM', name, member]]),
  ];
  const orders = [
    ['lowest', 'Lowest first'],
    ['highest', 'Highest first'],
    ['places', 'As coordinates'],
  ];
  const reorder = (order) => {
    Object.assign(kept, { order, cursors: null });
    key.reload();
  };
  return pages(view, kept, {
    total: plural(await key.call('ZCARD'), 'member'),
    async fetch(cursor = 0, text, size) {
      const page = await fetchMembers(key, kept.order, cursor, text, size);
      const members = page.rows.map(([member]) => member);
      const places = asPlaces && members.length ? await key.call('GEOPOS', ...members) : [];
      places.forEach((place, i) => page.rows[i].push(place ?? []));
      return page;
    },
    columns: [
      column('Member', ([member]) => cell(view, member), 'wide'),
      asPlaces
        ? column('Longitude, latitude', ([, , place]) => place.map((n) => Number(n).toFixed(6)).join(', '), 'number')
        : column('Score', ([, score]) => data(score), 'number'),
      actions(rowActions),
    ],
    tools: [
      select('Order', orders, kept.order, reorder),
      key.button('Add', () => ({
        fields: [nameField('Member'), ...numbers()],
        commands: (member, ...values) => store(member, values),
        expect: (member) => [[['ZSCORE', name, member], null]],
      })),
    ],
  });
}

const lastIndex = 2n ** 64n - 2n;

export async function array(key, kept) {
  const { view, name } = key;
  const rowActions = ([index, value]) => {
    const expected = [[['ARGET', name, index], value]];
    return [
      editButton(key, value, expected, (changed) => [['ARSET', name, index, changed]]),
      key.remove([['ARDEL', name, index]], expected),
    ];
  };
  return pages(view, kept, {
    total: plural(await key.call('ARCOUNT'), 'element'),
    async fetch(from = 0n, text, size) {
      const rows = await key.call('ARSCAN', from, lastIndex, 'LIMIT', size);
      const last = rows.length < size ? lastIndex : BigInt(rows.at(-1)[0]);
      return { rows: rows.filter(([, value]) => value.includes(text)), next: last < lastIndex ? last + 1n : null };
    },
    columns: [
      column('Index', ([index]) => index, 'number'),
      column('Value', ([, value]) => cell(view, value), 'wide'),
      actions(rowActions),
    ],
    tools: key.button('Add', () => ({
      fields: [checkedField('Index', '', /^\d+$/, 'a number'), valueField('Value')],
      commands: (index, value) => [['ARSET', name, index, value]],
      expect: (index) => [[['ARGET', name, index], null]],
    })),
  });
}

export async function pathHash(key, kept) {
  const { view, name } = key;
  const enter = (path) => {
    Object.assign(kept, { path, cursors: null, text: '' });
    key.reload();
  };
  const store = (path, field, value) => [['PHSET', name, path, 'FIELDS', 1, field, value]];
  const tools = key.button('Add', () => ({
    fields: [nameField('Path', kept.path), nameField('Field'), valueField('Value')],
    commands: store,
    expect: (path, field) => [[['PHGET', name, path, field], null]],
  }));
  const { path } = kept;
  if (path === undefined) {
    return pages(view, kept, {
      total: plural(await key.call('PHPATHCOUNT'), 'path'),
      async fetch(cursor = '0', text, size) {
        const [next, paths] = await key.call('PHPATHSCAN', cursor, 'COUNT', size);
        return scanned(
          next,
          paths.filter((each) => each.includes(text)),
        );
      },
      columns: [column('Path', (each) => button(data(each), () => enter(each), 'link'), 'wide')],
      tools,
    });
  }
  const rowActions = ([field, value]) => {
    const expected = [[['PHGET', name, path, field], value]];
    return [
      editButton(key, value, expected, (changed) => store(path, field, changed)),
      key.remove([['PHDEL', name, path, field]], expected),
    ];
  };
  return pages(view, kept, {
    total: h(
      'span',
      button('Paths', () => enter(undefined), 'link'),
      ' › ',
      data(path, 60),
    ),
    async fetch(cursor = '0', text, size) {
      const [next, pairs] = await key.call('PHSCAN', path, cursor, ...scanOptions(text, size));
      return scanned(next, chunks(pairs, 2));
    },
    columns: [
      column('Field', ([field]) => data(field, 60)),
      column('Value', ([, value]) => cell(view, value), 'wide'),
      actions(rowActions),
    ],
    tools,
  });
}
