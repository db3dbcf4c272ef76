// The plots above the lanes, which share their time axis: the causality curve, and the clients'
// rate and latency. Each function draws into the band that starts at `top`. view.js has add() and x().
const PLOT_HEIGHT = 100, PLOT_TITLE = 22, PLOT_GAP = 12;

// Draws the title, a key of [style, name] and a grid line for each [share of the height, label].
// Returns the function from a share to its y.
function drawFrame(top, title, key, ticks) {
  const y = share => top + PLOT_TITLE + PLOT_HEIGHT * (1 - share);
  let left = LEFT;
  for (const [style, name] of [['', title], ...key]) {
    add('text', {class: style && `key ${style}`, x: left, y: top + 13}, name);
    left += (name.length + 2) * CHARACTER;
  }
  for (const [share, label] of ticks) {
    add('line', {class: 'grid', x1: LEFT, x2: LEFT + plotWidth(), y1: y(share), y2: y(share)});
    add('text', {x: LEFT - 6, y: y(share) + 4, 'text-anchor': 'end'}, label);
  }
  return y;
}

// A group that hides whatever lies outside the time range in view.
const clipped = () => add('g', {'clip-path': 'url(#in-view)'});

// A point without a y interrupts the curve.
function drawCurve(style, points, parent) {
  const d = points.map(([px, py], i) => py === undefined ? ''
      : `${points[i - 1]?.[1] === undefined ? `M${px},${py}` : ''}L${px},${py}`).join('');
  add('path', {class: `curve ${style}`, d}, '', parent);
}

// The times in microseconds at which the failure became likely and certain, as far as known.
const causeWindow = () =>
    ['likely', 'certain'].map(name => [name, run.causality?.[name]])
        .filter(([, time]) => typeof time === 'number').map(([name, time]) => [name, time * 1e6]);

function drawCausality(top) {
  const y = drawFrame(top, 'Share of other futures that fail',
                      [['first', '\u25cb passes if faults stop here'], ['window', '\u25cf fails even then']],
                      [[0, '0 %'], [0.5, '50 %'], [1, '100 %']]);
  const group = clipped(), edges = causeWindow();
  if (edges.length === 2) {
    const [left, right] = edges.map(([, time]) => x(time)).sort((a, b) => a - b);
    add('rect', {class: 'shade window', x: left, y: y(1), width: Math.max(right - left, 2),
                 height: layout.bottom - y(1), 'pointer-events': 'none'}, '', group);
  }
  for (const [name, time] of edges) {
    add('line', {class: 'edge', x1: x(time), x2: x(time), y1: y(1), y2: layout.bottom}, '', group);
    const label = `${name} ${name === 'likely' ? 'after' : 'at'} ${+seconds(time)} s`;
    const room = (label.length + 1) * CHARACTER;
    const toLeft = name === 'likely' ? x(time) - room > LEFT : x(time) + room > LEFT + plotWidth();
    add('text', {x: x(time) + (toLeft ? -5 : 5), y: y(name === 'likely' ? 0.8 : 0.1),
                 'text-anchor': toLeft ? 'end' : 'start'}, label, group);
  }
  const points = run.causality.points.filter(each => each.runs > 0).sort((a, b) => a.time - b.time);
  const place = each => [x(each.time * 1e6), y(each.failed / each.runs)];
  drawCurve('first', points.map(place), group);
  for (const each of points) {
    const [cx, cy] = place(each);
    const dot = add('circle', {class: each.calm_fails ? 'window' : 'first hollow', cx, cy, r: 3.5}, '', group);
    add('title', {}, `${each.time} s: ${each.failed} of ${each.runs} futures fail`, dot);
  }
}

function intervalsInView() {
  const width = run.interval_us;
  return (run.load ?? []).map((each, i) => ({...each, from: i * width, to: (i + 1) * width}))
      .filter(each => each.to >= from - width && each.from <= from + span + width);
}

function drawRate(top) {
  const perSecond = count => count * 1e6 / run.interval_us;
  const most = perSecond(Math.max(1, ...run.load.map(each => each.ok + each.fail + each.info)));
  const limit = 2 * roundUp(most / 2, [1, 1.5, 2, 3, 4, 5, 6, 8, 10]);
  const y = drawFrame(top, 'Operations per second, by the time they ended', [],
                      [0, 0.5, 1].map(share => [share, `${+(limit * share).toPrecision(3)}`]));
  const group = clipped();
  for (const each of intervalsInView()) {
    const tip = `${+seconds(each.from)} to ${+seconds(each.to)} s: ` +
                `${each.ok} ok, ${each.fail} failed, ${each.info} unknown`;
    let below = 0;
    for (const outcome of ['ok', 'fail', 'info'].filter(name => each[name] > 0)) {
      const share = perSecond(each[outcome]) / limit;
      const rect = add('rect', {class: `rate ${outcome}`, x: x(each.from), y: y(below += share),
                                width: Math.max(x(each.to) - x(each.from) - 1, 1),
                                height: share * PLOT_HEIGHT}, '', group);
      add('title', {}, tip, rect);
    }
  }
}

function drawLatency(top) {
  const measured = run.load.filter(each => each.ok > 0);
  const decade = us => Math.log10(Math.max(us, 1));
  const low = Math.floor(Math.min(3, ...measured.map(each => decade(each.median_us))));
  const high = Math.ceil(Math.max(4, ...measured.map(each => decade(each.max_us))));
  const share = us => (decade(us) - low) / (high - low);
  const ticks = Array.from({length: high - low + 1}, (_, i) => 10 ** (low + i))
      .map(us => [share(us), us < 1e6 ? `${us / 1e3} ms` : `${us / 1e6} s`]);
  const y = drawFrame(top, 'Latency of successful operations', [['first', 'median'], ['second', 'maximum']], ticks);
  const group = clipped();
  for (const [style, field] of [['second', 'max_us'], ['first', 'median_us']])
    drawCurve(`latency ${style}`, intervalsInView().map(
        each => [x((each.from + each.to) / 2), each.ok ? y(share(each[field])) : undefined]), group);
}

const plots = [...run.causality ? [drawCausality] : [], ...run.load ? [drawRate, drawLatency] : []];
const PLOT_BAND = PLOT_TITLE + PLOT_HEIGHT + PLOT_GAP;
