// A line chart of the monitor's samples. The legend shows the newest values, or those under the pointer.
import {div, fill, h, span} from './dom.js';
import {CHART_SPAN_MS, monitor} from './monitor.js';

/** @typedef {{key: keyof import('./metrics.js').Sample, name: string, tone: import('./dom.js').Tone}} Series */

/** Samples further apart than this are not joined: the node or the tab was away. */
const GAP_MS = 4000;
const SHORTEST_SPAN_MS = 20000;

/** @param {string} tag @param {Record<string, string | number>} attributes */
function shape(tag, attributes) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  return element;
}

/**
 * Rounds up to 1, 2 or 5 times a power of ten.
 * @param {number} value
 */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 5].find(step => step * power >= value) || 10);
}

/**
 * Returns the runs of consecutive samples that have a value.
 * @param {Series} series
 */
function runsOf({key}) {
  /** @type {import('./metrics.js').Sample[][]} */
  const runs = [];
  monitor.samples.forEach((sample, i) => {
    if (Number.isNaN(sample[key])) return;
    const before = monitor.samples[i - 1];
    if (!before || Number.isNaN(before[key]) || sample.at - before.at > GAP_MS) runs.push([]);
    runs[runs.length - 1].push(sample);
  });
  return runs;
}

/**
 * @param {string} title
 * @param {Series[]} allSeries
 * @param {(value: number) => string} format
 * @param {number} lowestTop The vertical axis reaches at least this value.
 */
export function createChart(title, allSeries, format, lowestTop) {
  const plot = shape('svg', {viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': 'true'});
  const legend = div('row');
  const topLabel = div('axis');
  const spanLabel = span('grow');
  /**
   * The pointer's position from 0 to 100.
   * @type {number | null}
   */
  let pointer = null;

  function draw() {
    const {samples} = monitor;
    const now = monitor.reading ? monitor.reading.at : performance.now();
    const spanMs = Math.min(CHART_SPAN_MS, Math.max(SHORTEST_SPAN_MS, samples.length > 0 ? now - samples[0].at : 0));
    const top = roundUp(Math.max(lowestTop, ...allSeries.flatMap(({key}) => samples.map(each => each[key] || 0))));
    /** @param {{at: number}} sample */
    const x = ({at}) => Math.max(0, 100 - 100 * (now - at) / spanMs);
    const shown = pointer === null ? monitor.reading && samples[samples.length - 1] :
      samples.find(each => x(each) >= Number(pointer));
    fill(plot, ...[0, 50, 100].map(y => shape('line', {x1: 0, x2: 100, y1: y, y2: y})),
      ...allSeries.flatMap(series => runsOf(series).flatMap(run => {
        const points = run.map(each => `${x(each).toFixed(2)},${(100 - 100 * each[series.key] / top).toFixed(2)}`);
        return [shape('path', {class: `area ${series.tone}`, d: `M${x(run[0])},100L${points.join('L')}V100`}),
          shape('path', {class: series.tone, d: `M${points[0]}L${points.join('L')}`})];
      })),
      shown && pointer !== null ? shape('line', {class: 'cursor', x1: x(shown), x2: x(shown), y1: 0, y2: 100}) : null);
    fill(legend, ...allSeries.map(({key, name, tone}) => span(`dot ${tone}`, span('muted', `${name} `),
      shown && !Number.isNaN(shown[key]) ? format(shown[key]) : '–')));
    topLabel.textContent = format(top);
    spanLabel.textContent = `${Math.round(spanMs / 1000)} s ago`;
  }

  plot.addEventListener('pointermove', event => {
    const {left, width} = plot.getBoundingClientRect();
    pointer = 100 * (event.clientX - left) / width;
    draw();
  });
  plot.addEventListener('pointerleave', () => {
    pointer = null;
    draw();
  });
  const timeAxis = div('row axis', spanLabel, 'now');
  return {draw, element: div('card stack chart', h('h2', {}, title), legend, topLabel, plot, timeAxis)};
}
