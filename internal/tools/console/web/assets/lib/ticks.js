// Chooses round values for the axes of a chart.

const maxIntervals = 4;

/** Returns the smallest step of 1, 2 or 5 times a power of ten that is at least min. */
export function decimalStep(min) {
  const power = 10 ** Math.floor(Math.log10(min));
  return [1, 2, 5, 10].map((factor) => factor * power).find((step) => step >= min);
}

/** Returns the smallest power of two that is at least min. Its multiples are round in KB, MB and GB. */
export const binaryStep = (min) => 2 ** Math.ceil(Math.log2(min));

/** Returns ascending ticks that enclose low and high. They are at least minStep apart. */
export function valueTicks(low, high, roundStep, minStep) {
  const step = roundStep(Math.max((high - low) / maxIntervals, minStep) || 1);
  const first = Math.floor(low / step);
  const intervals = Math.max(Math.ceil(high / step) - first, 1);
  const tick = (_, i) => Number(((first + i) * step).toPrecision(15)); // 3 * 0.1 is not exactly 0.3
  return Array.from({ length: intervals + 1 }, tick);
}

const [minute, hour, day, month] = [60, 3600, 86400, 2629746]; // in seconds; the month is an average

const timeSteps = [
  [1, [1, 2, 5, 10, 15, 30]],
  [minute, [1, 2, 5, 10, 15, 30]],
  [hour, [1, 2, 3, 6, 12]],
  [day, [1, 2, 7, 14]],
  [month, [1, 2, 3, 6, 12, 24, 60, 120, 240]],
].flatMap(([unit, counts]) => counts.map((n) => n * unit));

function timeLabel(date, step) {
  const clock = date.toLocaleTimeString('sv');
  if (clock !== '00:00:00') return step < minute ? clock : clock.slice(0, 5);
  const startsYear = step >= month && date.getMonth() === 0;
  return date.toLocaleDateString('en', startsYear ? { year: 'numeric' } : { month: 'short', day: 'numeric' });
}

/** Returns the round local times between two Unix times in seconds, each as { time, label }. */
export function timeTicks(first, last) {
  const step = timeSteps.find((each) => each >= (last - first) / maxIntervals);
  if (!step) return [];
  // Date carries surplus seconds and months over in local time, which accounts for daylight saving time.
  const nth = (n) => (step < month ? new Date(1970, 0, 1, 0, 0, n * step) : new Date(1970, (n * step) / month));
  const start = Math.floor((first - new Date(first * 1000).getTimezoneOffset() * minute) / step);
  return Array.from({ length: maxIntervals + 2 }, (_, i) => nth(start + i))
    .map((date) => ({ time: date / 1000, label: timeLabel(date, step) }))
    .filter(({ time }) => time >= first && time <= last);
}
