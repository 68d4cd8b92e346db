// Line charts over time.

import { fill, h, svg } from './dom.js';
import { size, time } from './format.js';
import { binaryStep, decimalStep, timeTicks, valueTicks } from './ticks.js';

const width = 1000;
const height = 100;

/** The time that the user points at. All charts with the same cursor show their values at that time. */
export class Cursor {
  time = null;
  charts = [];

  move(to) {
    this.time = to;
    for (const chart of this.charts) chart.update();
  }

  add(chart) {
    this.charts.push(chart);
    setTimeout(() => {
      this.charts = this.charts.filter(({ element }) => element.isConnected);
    });
  }
}

function ticksOf(series, format, fromZero) {
  const values = series.flatMap((s) => s.values).filter(Number.isFinite);
  const low = values.reduce((a, b) => Math.min(a, b), fromZero ? 0 : (values[0] ?? 0));
  const high = values.reduce((a, b) => Math.max(a, b), low);
  const hasWholeTicks = fromZero || values.every(Number.isInteger);
  return valueTicks(low, high, format === size ? binaryStep : decimalStep, hasWholeTicks ? 1 : 0);
}

/** Returns the path of a line. A value that is not a number leaves a gap. */
function line(values, x, y) {
  const step = (value, i) => {
    if (!Number.isFinite(value)) return '';
    const point = `${x(i).toFixed(1)} ${y(value).toFixed(1)}`;
    return Number.isFinite(values[i - 1]) ? `L${point}` : `M${point}h0`;
  };
  return values.map(step).join('');
}

/**
 * times are Unix seconds in ascending order. Each series has a name, and a value for each time. marks are events with
 * a time and a text. onpick gets the time that the user has chosen, by a click or by the arrow keys and Enter.
 *
 * Without fromZero, the scale spans only the values. Its labels are then exact, since format could round them alike.
 */
export function chart({ title, times, series, format, marks = [], cursor = new Cursor(), fromZero = true, onpick }) {
  const [first, last] = [times[0], times.at(-1)];
  const levels = ticksOf(series, format, fromZero);
  const [low, high] = [levels[0], levels.at(-1)];
  const moments = timeTicks(first, last);
  const x = (t) => (width * (t - first)) / (last - first || 1);
  const y = (value) => height - (height * (value - low)) / (high - low || 1);
  const nearest = (t) => times.reduce((best, at, i) => (Math.abs(at - t) <= Math.abs(times[best] - t) ? i : best), 0);
  const pointed = () => (cursor.time === null ? times.length - 1 : nearest(cursor.time));
  const visibleMarks = marks.filter((mark) => mark.time >= first && mark.time <= last);

  const needle = svg('path', { class: 'needle' });
  const legend = h('.legend');
  const caption = h('span.when');
  const update = () => {
    const i = pointed();
    const near = visibleMarks.filter((mark) => Math.abs(x(mark.time) - x(times[i])) < width / 80);
    needle.setAttribute('d', cursor.time === null ? '' : `M${x(times[i])} 0V${height}`);
    fill(caption, cursor.time !== null && [...near.map((mark) => mark.text), time(times[i])].join(' · '));
    fill(
      legend,
      series.map((s, n) => h('span', h(`i.s${n % 6}`), s.name, ' ', h('b', format(s.values[i])))),
    );
  };

  const onpointermove = (event) => {
    const box = event.currentTarget.getBoundingClientRect();
    cursor.move(first + ((last - first) * (event.clientX - box.left)) / box.width);
  };
  const pick = () => onpick?.(times[pointed()]);
  const onkeydown = (event) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key] * (event.shiftKey ? 20 : 1);
    if (step) cursor.move(times[Math.min(Math.max(pointed() + step, 0), times.length - 1)]);
    if (event.key === 'Enter') pick();
  };
  const leave = () => cursor.move(null);
  const listeners = { onpointermove, onkeydown, onclick: pick, onpointerleave: leave, onblur: leave };
  const grid = [
    ...levels.map((level) => `M0 ${y(level)}H${width}`),
    ...moments.map((m) => `M${x(m.time)} 0V${height}`),
  ];
  const timeLabel = (moment) => h('span', { style: { left: `${(100 * x(moment.time)) / width}%` } }, moment.label);
  const element = h(
    'figure.chart',
    h('figcaption', h('h3', title), caption),
    h(
      '.scale',
      levels.toReversed().map((level) => h('span', fromZero ? format(level) : level)),
    ),
    h(
      '.plot',
      { tabindex: 0, role: 'img', 'aria-label': title, ...listeners },
      svg(
        'svg',
        { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none' },
        svg('path', { class: 'rule', d: grid.join('') }),
        svg('path', { class: 'mark', d: visibleMarks.map((mark) => `M${x(mark.time)} 0V${height}`).join('') }),
        series.map((s, n) => svg('path', { class: `s${n % 6}`, d: line(s.values, (i) => x(times[i]), y) })).reverse(),
        needle,
      ),
    ),
    h('.axis', moments.map(timeLabel)),
    legend,
  );
  cursor.add({ element, update });
  update();
  return element;
}
