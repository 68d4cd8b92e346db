// JSON syntax (RFC 8259). Everything here works on the text of tokens, so numbers, escapes, and the order and
// repetition of names stay exactly as they were written.

import { h } from './dom.js';

/** Matches a string, which may lack its closing quote, a punctuation mark, or any other word. */
const token = /"(?:[^"\\\n]+|\\.?)*"?|[{}[\],:]|[^ \t\r\n"{}[\],:]+/g;
const literal = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?)$/;
const validStringStart = /^"(?:[^"\\\x00-\x1f]+|\\["\\/bfnrt]|\\u[\da-fA-F]{4})*/;

export const indentUnit = '  ';
export const opens = (text) => text === '{' || text === '[';
export const closes = (text) => text === '}' || text === ']';

function kindOf(text) {
  if (text.startsWith('"')) return 'string';
  if ('{}[],:'.includes(text)) return text;
  return literal.test(text) ? 'literal' : 'invalid';
}

/** Splits any text into { text, kind, at }, without the whitespace. at is the offset of the token. */
export const tokenize = (source) =>
  Array.from(source.matchAll(token), ({ 0: text, index }) => ({ text, kind: kindOf(text), at: index }));

const valueThen = (...rest) => ({
  string: rest,
  literal: rest,
  '[': ['firstElement', ...rest],
  '{': ['firstMember', ...rest],
});
const afterName = ['colon', 'value', 'nextMember'];

/** An LL(1) table. Each rule has a description, and for each kind of token that it accepts, the rules that follow. */
const grammar = {
  value: ['a value', valueThen()],
  firstElement: ["a value or ']'", { ...valueThen('nextElement'), ']': [] }],
  nextElement: ["',' or ']'", { ',': ['value', 'nextElement'], ']': [] }],
  firstMember: ["a name in double quotes or '}'", { string: afterName, '}': [] }],
  nextMember: ["',' or '}'", { ',': ['name'], '}': [] }],
  name: ['a name in double quotes', { string: afterName }],
  colon: ["':'", { ':': [] }],
  end: ['the end of the document', { end: [] }],
};

function findStringError(text, at) {
  const [{ length }] = validStringStart.exec(text);
  if (text[length] === '"') return null;
  const messages = { '': 'expected a closing quote', '\\': 'invalid escape sequence' };
  return { at: at + length, message: messages[text.charAt(length)] ?? 'control characters must be escaped' };
}

/** Returns the first syntax error as { at, message }, or null. */
export function findError(source) {
  const pending = ['end', 'value'];
  for (const { text, kind, at } of [...tokenize(source), { kind: 'end', at: source.length }]) {
    const [expected, accepted] = grammar[pending.pop()];
    if (!accepted[kind]) return { at, message: `expected ${expected}` };
    const error = kind === 'string' && findStringError(text, at);
    if (error) return error;
    pending.push(...accepted[kind].toReversed());
  }
  return null;
}

/** Removes the whitespace from valid JSON. */
export const minify = (source) => source.match(token).join('');

/** Without a limit, the indentation would grow with the square of the depth. */
const maxIndent = 64;

/** Indents valid JSON. */
export function format(source) {
  let depth = 0;
  const spaceBetween = (before, after) => {
    if (opens(before) && closes(after)) return '';
    if (opens(before)) depth++;
    if (closes(after)) depth--;
    if (opens(before) || closes(after) || before === ',') return `\n${indentUnit.repeat(Math.min(depth, maxIndent))}`;
    return before === ':' ? ' ' : '';
  };
  return source
    .match(token)
    .map((text, i, all) => spaceBetween(all[i - 1], text) + text)
    .join('');
}

/** Returns the two tokens of the innermost pair of brackets that the caret touches, or none. */
function bracketsAt(tokens, caret) {
  const unclosed = [];
  for (const each of tokens) {
    if (opens(each.text)) unclosed.push(each);
    if (!closes(each.text) || !unclosed.length) continue;
    const pair = [unclosed.pop(), each];
    if (pair.some(({ at }) => caret === at || caret === at + 1)) return pair;
  }
  return [];
}

/** Returns a text as coloured nodes. It marks the brackets at the offset caret, and the token at the offset errorAt. */
export function highlight(source, { caret, errorAt } = {}) {
  const tokens = tokenize(source);
  const matched = bracketsAt(tokens, caret);
  const wrong = tokens.findLast(({ at }) => at <= errorAt);
  const nodes = [];
  let end = 0;
  tokens.forEach((each, i) => {
    const classes = [
      each.kind === 'string' && (tokens[i + 1]?.text === ':' ? 'json-name' : 'json-string'),
      each.kind === 'literal' && 'json-literal',
      each === wrong && 'json-error',
      matched.includes(each) && 'matched',
    ].filter(Boolean);
    if (!classes.length) return;
    nodes.push(source.slice(end, each.at), h(`span.${classes.join('.')}`, each.text));
    end = each.at + each.text.length;
  });
  return [nodes, source.slice(end)];
}
