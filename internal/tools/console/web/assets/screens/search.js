// Search indexes: their schemas and failures, and queries with their plans.

import { chunks, must, record } from '../lib/api.js';
import { commandLine, fromText, parse, show, toText } from '../lib/bytes.js';
import { button, form, h, input, select } from '../lib/dom.js';
import { count, percent, plural, size } from '../lib/format.js';
import { actions, badge, column, data, inline, keyLink, live, note, numbers, panel, table } from '../lib/widgets.js';
import { fieldList } from '../values/stream.js';
import { whyNoMatch } from './mismatch.js';

const pageSize = 10;

function describe(name, reply) {
  const info = record(must(reply));
  const fields = info.attributes.map((words) => ({ ...record(words), options: words.slice(6) }));
  return { ...info, ...record(info.index_definition), name, fields, errors: record(info['Index Errors']) };
}

function lastFailure(view, { errors, hash_indexing_failures: failures }) {
  if (!(failures > 0)) return null;
  return [
    keyLink(view, errors['last indexing error key'] ?? ''),
    ' ',
    h('span.c31', show(errors['last indexing error'] ?? '')),
  ];
}

const indexTable = (view, indexes) =>
  table(
    indexes,
    [
      column('Index', ({ name }) => h('a', { href: view.href('search', { index: name }) }, data(name, 40))),
      column('Covers', (index) => [badge(index.key_type), ' ', data(index.prefixes.map((p) => `${p}*`).join(' '), 60)]),
      numbers('Documents', (index) => index.num_docs, count),
      numbers('Memory', (index) => index.total_index_memory_sz_mb * 2 ** 20, size),
      numbers('Indexed', (index) => 100 * index.percent_indexed, percent),
      numbers('Failures', (index) => index.hash_indexing_failures, count),
      column('Last failure', (index) => lastFailure(view, index), 'wide'),
    ],
    'There are no indexes. Create one with FT.CREATE.',
  );

const schema = (index) =>
  table(index.fields, [
    column('Field', (field) => data(field.attribute, 40)),
    column('Source', (field) => data(field.identifier, 40)),
    column('Type', (field) => badge(field.type)),
    column('Options', (field) => h('span.muted', field.options.map(inline).join(' ')), 'wide.wrap'),
  ]);

const elementArrays = { FLOAT32: Float32Array, FLOAT64: Float64Array, INT8: Int8Array, UINT8: Uint8Array };

/** Returns a document's vector as a query takes it. */
async function vectorOf(view, index, field, key) {
  if (index.key_type === 'HASH') return view.call('HGET', key, field.identifier);
  const Elements = elementArrays[field.data_type];
  if (!Elements) throw new Error(`The console cannot convert JSON to a ${field.data_type} vector.`);
  const values = (await view.call('JSON.GET', key, field.identifier))?.match(/[^[\],]+/g)?.slice(0, field.dim);
  return (
    values && Array.from(new Uint8Array(Elements.from(values, Number).buffer), (b) => String.fromCharCode(b)).join('')
  );
}

/** Returns the query of the view, with the options that belong to it. */
async function queryOf(view, index, vectorField) {
  const { q, like, dialect = 2 } = view.params;
  const query = fromText(q || '*');
  if (like === undefined || !vectorField) return [query, 'DIALECT', dialect];
  const vector = await vectorOf(view, index, vectorField, like);
  if (!vector) throw new Error('That key has no vector.');
  const nearest = `${q ? `(${query})` : '*'}=>[KNN ${pageSize} @${vectorField.attribute} $vector AS distance]`;
  return [nearest, 'SORTBY', 'distance', 'DIALECT', 2, 'PARAMS', 2, 'vector', vector];
}

/** Returns a nested reply of names and values as indented lines. */
function outline(reply, indent = '') {
  if (reply.every(Array.isArray)) return reply.flatMap((part) => outline(part, indent));
  const line = ([name, value = '']) =>
    Array.isArray(value)
      ? [indent + inline(name), ...outline(value, `${indent}  `)]
      : [`${indent}${inline(name)}  ${value && inline(value)}`];
  return chunks(reply, 2).flatMap(line);
}

function documents(view, [total, ...found], vectorField) {
  const from = Number(view.params.from) || 0;
  return [
    h(
      '.bar',
      h('b', plural(total, 'match', 'matches')),
      h(
        '.tools',
        from > 0 && button('Previous', () => view.go({ from: Math.max(from - pageSize, 0) }), 'quiet'),
        from + pageSize < total && button('Next', () => view.go({ from: from + pageSize }), 'quiet'),
      ),
    ),
    found.length > 0 &&
      table(chunks(found, 2), [
        column('Key', ([key]) => keyLink(view, key)),
        column('Fields', ([, fields]) => fieldList(view, fields ?? []), 'wide'),
        vectorField && actions(([key]) => button('Similar', () => view.go({ like: key, from: null }), 'quiet')),
      ]),
  ];
}

async function results(view, index) {
  const { mode, from = 0, like } = view.params;
  const vectorField = index.fields.find((field) => field.type === 'VECTOR');
  const query = await queryOf(view, index, vectorField);
  const shown = index.fields.filter((field) => field.type !== 'VECTOR').map((field) => field.attribute);
  if (like !== undefined) shown.unshift('distance');
  const options = [...(shown.length ? ['RETURN', shown.length, ...shown] : []), 'LIMIT', from, pageSize];
  const modes = new Map([
    ['explain', [['FT.EXPLAIN', index.name, ...query], (plan) => h('pre.value', toText(plan) ?? plan)]],
    [
      'profile',
      [
        ['FT.PROFILE', index.name, 'SEARCH', 'QUERY', ...query],
        ([, profile]) => h('pre.value', outline(profile).join('\n')),
      ],
    ],
  ]);
  const [command, draw] = modes.get(mode) ?? [
    ['FT.SEARCH', index.name, ...query, ...options],
    (reply) => documents(view, reply, vectorField),
  ];
  return [h('p.sent.data', commandLine(command)), draw(await view.call(...command))];
}

function queryPanel(view, index) {
  const { q, mode, dialect = 2, like } = view.params;
  const box = input('Query, for example: wireless @price:[10 50]', q, { class: 'grow', 'aria-label': 'Query' });
  const run = (changes) => view.go({ index: index.name, q: box.value || null, from: null, ...changes });
  if (q) setTimeout(() => box.focus());
  return panel(`Query ${show(index.name, 40)}`, [
    form(
      run,
      box,
      like !== undefined && button(`similar to ${show(like, 30)} ×`, () => run({ like: null })),
      select(
        'Show',
        [
          ['', 'Results'],
          ['explain', 'Explain'],
          ['profile', 'Profile'],
        ],
        mode,
        (to) => run({ mode: to }),
      ),
      select(
        'Dialect',
        [1, 2, 3, 4].map((n) => [n, `Dialect ${n}`]),
        dialect,
        (to) => run({ dialect: to }),
      ),
      h('button.primary', 'Run'),
    ),
    live(view, () => results(view, index)),
  ]);
}

function mismatchPanel(view, index) {
  const box = input('Key name', '', { class: 'grow' });
  const answer = live(view, async () => box.value && note(await whyNoMatch(view, index, parse(box.value))));
  return panel('Why does a key not match?', [form(answer.refresh, box, h('button', 'Check')), answer]);
}

export const search = (view) =>
  live(view, async () => {
    const names = (await view.call('FT._LIST')).sort();
    const indexes = (await view.run(names.map((name) => ['FT.INFO', name]))).map((reply, i) =>
      describe(names[i], reply),
    );
    const index = indexes.find(({ name }) => name === view.params.index) ?? indexes[0];
    return h(
      '.stack',
      panel('Indexes', indexTable(view, indexes)),
      index && [queryPanel(view, index), h('.columns', panel('Schema', schema(index)), mismatchPanel(view, index))],
    );
  });
