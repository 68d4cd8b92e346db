// Formats measurements. Data never passes through here, because these functions round.

const short = (n) => String(Number(n.toPrecision(3)));

function scaled(value, step, units) {
  let n = Number(value);
  if (value == null || !Number.isFinite(n)) return '–';
  let unit = 0;
  while (Math.abs(n) >= 999.5 && unit < units.length - 1) {
    n /= step;
    unit++;
  }
  return short(n) + units[unit];
}

export const count = (n) => (n == null ? '–' : Math.round(n).toLocaleString('en'));
export const compact = (n) => scaled(n, 1000, ['', ' k', ' M', ' G', ' T']);
export const size = (bytes) => scaled(bytes, 1024, [' B', ' KB', ' MB', ' GB', ' TB']);
export const micros = (n) => scaled(n, 1000, [' µs', ' ms', ' s']);
export const plural = (n, noun, nouns = `${noun}s`) => `${count(n)} ${Number(n) === 1 ? noun : nouns}`;

/** It says 0 and 100 only if that is exact. */
export function percent(n) {
  if (n == null || Number.isNaN(n)) return '–';
  if (n > 0 && n < 1) return '<1%';
  return n > 99 && n < 100 ? '>99%' : `${Math.round(n)}%`;
}

export function duration(seconds) {
  if (seconds == null) return '–';
  const units = [
    [86400, 'd'],
    [3600, 'h'],
    [60, 'min'],
  ];
  const [length, unit] = units.find(([length]) => seconds >= 2 * length) ?? [1, 's'];
  return `${seconds < 2 ? Number(Number(seconds).toFixed(2)) : Math.round(seconds / length)} ${unit}`;
}

/** Returns Unix seconds as local time, with the date unless that is today. */
export function time(seconds) {
  const date = new Date(seconds * 1000);
  const isToday = date.toDateString() === new Date().toDateString();
  return isToday ? date.toLocaleTimeString('sv') : date.toLocaleString('sv'); // Sweden writes ISO 8601
}
