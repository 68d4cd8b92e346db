// Finds out why a key is not among the results of a query. It asks the server wherever it can, with INKEYS.

import { orElse } from '../lib/api.js';
import { fromText, show } from '../lib/bytes.js';

/** Splits a query at the spaces outside of brackets and quotes. A union stays whole. */
function clausesOf(query) {
  const clauses = [''];
  let depth = 0;
  for (const token of query.match(/\\.|"[^"]*"|:\s*|[^]/g)) {
    if ('([{'.includes(token)) depth++;
    if (')]}'.includes(token)) depth--;
    if (token === '|' && depth === 0) return [query];
    if (token === ' ' && depth === 0) clauses.push('');
    else clauses.push(clauses.pop() + token);
  }
  return clauses.filter(Boolean);
}

/** Returns the fields of an index, each with its value in a key or null. */
async function valuesOf(view, index, key) {
  const isHash = index.key_type === 'HASH';
  const replies = await view.run(index.fields.map((field) => [isHash ? 'HGET' : 'JSON.GET', key, field.identifier]));
  const unwrap = (value) => (isHash ? value : value?.replace(/^\[(.*)]$/s, '$1') || null);
  return index.fields.map((field, i) => ({ ...field, value: unwrap(orElse(replies[i], null)) }));
}

/** Returns why a value cannot be indexed, if that is plain to see. */
function flawOf(index, { type, attribute, value, dim, data_type: elementType }) {
  if (value === null) return null;
  if (type === 'NUMERIC' && !/^([-+\d.e,[\]]+|[-+]?inf|null)$/i.test(value)) {
    return `The field ${show(attribute)} must be a number, but is ${show(value, 60)}.`;
  }
  const length = index.key_type === 'HASH' ? (8 * value.length) / /\d+/.exec(elementType) : value.split(',').length;
  return (
    type === 'VECTOR' && length !== Number(dim) && `The vector ${show(attribute)} has ${length} elements, not ${dim}.`
  );
}

function whyNotIndexed(index, key, fields) {
  const reasons = [
    index.errors['last indexing error key'] === key && `Indexing failed: ${show(index.errors['last indexing error'])}.`,
    ...fields.map((field) => flawOf(index, field)),
    index.percent_indexed < 1 && 'The index is still being built.',
    index.filter && `The index filter probably excludes it: ${show(index.filter)}.`,
  ];
  return reasons.find(Boolean) ?? 'A field may have the wrong type, or the index may be in another database.';
}

/** Returns the answer in sentences. */
export async function whyNoMatch(view, index, key) {
  const { q, dialect = 2 } = view.params;
  const matches = async (query) =>
    (await view.call('FT.SEARCH', index.name, query, 'INKEYS', 1, key, 'NOCONTENT', 'DIALECT', dialect))[0] !== '0';
  const type = await view.call('TYPE', key);
  if (type === 'none') return 'There is no such key.';
  if (type !== (index.key_type === 'HASH' ? 'hash' : 'ReJSON-RL')) {
    return `The key holds a ${type}, but the index covers only ${index.key_type} keys.`;
  }
  if (!index.prefixes.some((prefix) => key.startsWith(prefix))) {
    return `The key name does not start with ${index.prefixes.map((prefix) => show(prefix)).join(' or ')}.`;
  }
  const fields = await valuesOf(view, index, key);
  if (!(await matches('*'))) return `The key is not in the index. ${whyNotIndexed(index, key, fields)}`;
  const query = fromText(q || '*');
  if (await matches(query)) return 'The key does match. It may be on a later page.';

  const clauses = clausesOf(query);
  const sentences = [];
  for (const clause of clauses) {
    // A stop word matches nothing by itself, but the whole query passes over it.
    const isIgnored =
      /^\w+$/.test(clause) && /<empty>|^$/i.test((await view.call('FT.EXPLAIN', index.name, clause)).trim());
    if (isIgnored || (await matches(clause).catch(() => true))) continue;
    const field = fields.find(({ attribute }) => clause.includes(`@${attribute}:`));
    const has = field && (field.value === null ? ': the field is missing' : `: the value is ${show(field.value, 80)}`);
    sentences.push(`It does not match ${show(clause)}${has ?? ''}.`);
  }
  return `The key is in the index. ${sentences.join(' ') || 'It matches each clause, but not the whole query.'}`;
}
