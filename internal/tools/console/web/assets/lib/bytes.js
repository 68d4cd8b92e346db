// Names and values are strings of bytes: each character stands for the byte with its number. This module converts
// between those and what people read and type.

const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export const fromText = (text) => Array.from(new TextEncoder().encode(text), (b) => String.fromCharCode(b)).join('');

/** Returns null unless the bytes are valid UTF-8. */
export function toText(bytes) {
  if (!/[\x80-\xff]/.test(bytes)) return bytes;
  try {
    return strictDecoder.decode(Uint8Array.from(bytes, (c) => c.charCodeAt(0)));
  } catch {
    return null;
  }
}

/** Control and formatting characters, except for newline, tab, and the joiners that emoji and some scripts need. */
const invisible = /(?![\n\t\u200c\u200d])[\p{Cc}\p{Cf}]/u;

/** Returns null unless the bytes are text that a text area shows in full and hands back unchanged. */
export function toPlainText(bytes) {
  const text = toText(bytes);
  return text === null || invisible.test(text) ? null : text;
}

export const hex = (c) => c.charCodeAt(0).toString(16).padStart(2, '0');

const escapes = { '\n': '\\n', '\r': '\\r', '\t': '\\t', '\\': '\\\\', '"': '\\"' };
const escaped = { n: '\n', r: '\r', t: '\t', '\\': '\\', '"': '"' };

/** Escapes backslashes, and every byte that is not printable ASCII. */
export const escape = (bytes) => bytes.replace(/[^ -~]|\\/g, (c) => escapes[c] ?? `\\x${hex(c)}`);

/** Escapes only backslashes and invisible characters if the bytes are UTF-8. Binary data is escaped in full. */
export function escapeInvisible(bytes) {
  const keepVisible = (c) => (c === '\\' || invisible.test(c) ? escapeCharacter(c) : c);
  return toText(bytes)?.replace(/[^ -~]|\\/gu, keepVisible) ?? escape(bytes);
}

const escapeCharacter = (c) => escape(fromText(c));

/** Undoes escape and escapeInvisible. It throws at a backslash that begins no escape. */
export function unescape(text) {
  return fromText(text).replace(/\\(x[0-9a-fA-F]{2}|[^]|$)/g, (whole, code) => {
    if (code.length === 3) return String.fromCharCode(parseInt(code.slice(1), 16));
    if (code in escaped) return escaped[code];
    throw new Error(`${whole} is not a valid escape. Use \\\\ for a backslash, and \\xNN for any byte.`);
  });
}

const inQuotes = (bytes) => `"${escapeInvisible(bytes).replace(/\s/g, escapeCharacter).replaceAll('"', escapes['"'])}"`;

/** Returns bytes as one line of text, in quotes with escapes if it would be unclear otherwise. */
export function show(bytes, limit = 300) {
  if (bytes.length > limit) return `${show(wholeCharacters(bytes.slice(0, limit)), limit)}…`;
  const text = toPlainText(bytes);
  return text && !/^["\s]|\s$|[\n\t]/.test(text) ? text : inQuotes(bytes);
}

/** Undoes show, for what somebody has typed. */
export const parse = (text) => (/^".*"$/.test(text) ? unescape(text.slice(1, -1)) : fromText(text));

/** Drops a character that the end of an excerpt has cut in two. */
export function wholeCharacters(bytes) {
  const shorter = bytes.replace(/[\xc0-\xf7][\x80-\xbf]{0,2}$/, '');
  return toText(bytes) === null && toText(shorter) !== null ? shorter : bytes;
}

/** Returns a command as a line for sigrun cli. */
export function commandLine(command) {
  const word = (bytes) => {
    const text = toPlainText(bytes);
    if (!text || /[\n\t'\\]/.test(text)) return inQuotes(bytes);
    return /[\s"|]/.test(text) ? `'${text}'` : text;
  };
  return command.map(String).map(word).join(' ');
}

export const escapeGlob = (bytes) => bytes.replace(/[\\*?[\]]/g, '\\$&');

export function hexDump(bytes) {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.slice(at, at + 16);
    const digits = Array.from(row, hex).join(' ').padEnd(48);
    lines.push(`${at.toString(16).padStart(6, '0')}  ${digits} ${row.replace(/[^ -~]/g, '·')}`);
  }
  return lines.join('\n');
}
