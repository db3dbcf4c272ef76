// Draws the time range in view, and handles zooming, panning and the buttons.
const svg = $('#timeline'), LEFT = 90, RIGHT = 24, AXIS = 20, CHARACTER = 6.7, MESSAGES_MAX = 400;
const total = Math.max(run.end_us, 1000), marksTop = AXIS + plots.length * PLOT_BAND;
const lanesTop = marksTop + (keyEvents.length ? 22 : 4);
let from = 0, span = total, layout, width;
const plotWidth = () => width - LEFT - RIGHT;
const x = time => LEFT + (time - from) / span * plotWidth();
const inView = each => each.to >= from && each.from <= from + span;
const shortened = (text, fits) => text.length > fits ? `${text.slice(0, fits - 1)}\u2026` : text;

function add(tag, attributes, text, parent = svg) {
  const element = document.createElementNS(svg.namespaceURI, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  if (text) element.textContent = text;
  return parent.appendChild(element);
}

// The smallest of `factors` times a power of ten that is at least `value`.
function roundUp(value, factors) {
  const power = 10 ** Math.floor(Math.log10(value));
  return factors.map(factor => factor * power).find(each => each >= value) ?? 10 * power;
}

function drawAxis() {
  const step = roundUp(span * 110 / plotWidth(), [1, 2, 5]);
  for (let time = Math.ceil(from / step) * step; time <= from + span; time += step) {
    add('line', {class: 'grid', x1: x(time), x2: x(time), y1: 16, y2: layout.bottom});
    add('text', {x: x(time), y: 11, 'text-anchor': 'middle'}, `${+seconds(time)} s`);
  }
}

function shadeFaults() {
  const group = clipped();
  for (const each of [...faults.values()].flat().filter(inView)) {
    const rect = add('rect', {class: each.style.replace('fault', 'shade'), x: x(each.from), y: AXIS,
        width: Math.max(x(each.to) - x(each.from) - 1, 1), height: layout.bottom - AXIS}, '', group);
    add('title', {}, each.label, rect);
  }
}

function shadeWait() {
  const left = Math.max(x(run.wait_us), LEFT), right = Math.min(x(run.violation_us), LEFT + plotWidth());
  if (right <= left) return;
  add('rect', {class: 'waiting', x: left, y: lanesTop - 4, width: right - left, height: layout.bottom - lanesTop + 4});
  const label = `no progress for ${Math.round((run.violation_us - run.wait_us) / 1e6)} s`;
  if (right - left > (label.length + 2) * CHARACTER) add('text', {x: left + 5, y: lanesTop + 8}, label);
}

// A caption begins at its bar, or ends before it if there is more room on that side.
function drawCaption(text, left, y) {
  const before = left - LEFT, after = LEFT + plotWidth() - left;
  const goesBefore = after < (text.length + 2) * CHARACTER && before > after;
  const fits = Math.floor((goesBefore ? before : after) / CHARACTER) - 1;
  add('text', {class: 'caption', x: left + (goesBefore ? -5 : 5), y, 'text-anchor': goesBefore ? 'end' : 'start'},
      shortened(text, fits));
}

function drawRow({name, bars, y, size}) {
  const baseline = y + size / 2 + 4, right = LEFT + plotWidth();
  add('text', {x: 0, y: baseline}, shortened(name, Math.floor(LEFT / CHARACTER)));
  const shown = bars.filter(inView), covered = {}, marked = [];
  shown.forEach((each, i) => {
    const left = Math.max(LEFT, x(each.from));
    const length = Math.max(each.isFault || each.marked || each.isCaption ? 3 : 1, Math.min(right, x(each.to)) - left - 1);
    // A run has many more operations than the page has pixels.
    if (length === 1 && left < covered[each.style]) return;
    covered[each.style] = left + length;
    const rect = add('rect', {class: each.style + (each.marked ? ' marked' : ''), x: left, y,
                              width: length, height: size});
    add('title', {}, `${each.label}\n${seconds(each.from)} to ${seconds(each.to)} s\n${each.tip}`, rect);
    if (each.marked && length < 30) marked.push(rect);
    if (length > 6 && each.point >= from && each.point <= from + span)
      add('line', {class: 'point', x1: x(each.point) + 0.5, x2: x(each.point) + 0.5,
                   y1: y + size - 4, y2: y + size + 2});
    if (each.isCaption) return drawCaption(each.caption, left, baseline);
    // The label of a fault or of an application's request may run past its bar, up to the next one.
    const next = i + 1 < shown.length ? x(shown[i + 1].from) : right;
    const fits = Math.floor(((each.isFault || each.caption ? next - left : length) - 6) / CHARACTER);
    if (fits >= 4) add('text', {x: left + 5, y: baseline}, shortened(each.label, fits));
  });
  svg.append(...marked);  // Above their neighbours.
}

// Returns what the reader should know about the messages that are not drawn.
function drawMessages() {
  if (!messages.length) return '';
  const {laneY} = layout;
  const shown = messages.filter(({send, arrival}) =>
      send.time_us >= from && send.time_us <= from + span && laneY.has(arrival.node) &&
      ($('#routine').checked || !send.name.startsWith('AppendEntries')));
  const kept = `Messages were kept from ${seconds(messageEvents[0].time_us)} to ` +
               `${seconds(messageEvents.at(-1).time_us)} s; dashed ones were dropped.`;
  if (shown.length > MESSAGES_MAX) return `${kept} Zoom in to see the ${shown.length} in this view.`;
  for (const {send, arrival} of shown) {
    const line = add('line', {class: `message ${arrival.type}`, x1: x(send.time_us),
        y1: laneY.get(send.node), x2: x(arrival.time_us), y2: laneY.get(arrival.node)});
    add('title', {}, `${send.name} to ${arrival.node}\n${details(arrival)}`, line);
  }
  return kept;
}

function show(start, length) {
  span = Math.min(Math.max(length, 100), total * 1.02);
  from = Math.min(Math.max(start, 0), total * 1.02 - span);
  svg.replaceChildren();
  svg.setAttribute('height', layout.bottom + 4);
  width = Math.max(svg.clientWidth, 200);
  const arrow = add('marker', {id: 'arrow', markerWidth: 6, markerHeight: 6, refX: 6, refY: 3,
                               orient: 'auto', markerUnits: 'userSpaceOnUse'});
  add('path', {d: 'M0,0 L6,3 L0,6 z'}, '', arrow);
  add('rect', {x: LEFT - 4, width: plotWidth() + 8, height: layout.bottom}, '', add('clipPath', {id: 'in-view'}));
  drawAxis();
  if (run.load) shadeFaults();
  if (run.wait_us !== undefined) shadeWait();
  plots.forEach((draw, i) => draw(AXIS + i * PLOT_BAND));
  layout.rows.forEach(drawRow);
  $('#note').textContent =
      ['Drag to pan, Ctrl+scroll to zoom, hover for details.', drawMessages(), run.note].join(' ');
  markKeyEvents(marksTop);
  svg.append(...svg.querySelectorAll(':scope > text'));  // Above the messages.
  const at = run.violation_us;
  if (at >= from && at <= from + span)
    add('line', {class: 'violation', x1: x(at), x2: x(at), y1: 14, y2: layout.bottom + 4});
}

// Shows the last 60 messages before `time`, but at least 10 ms and at most 2 s. A page without
// messages shows the marked operations, or else the last 2 s.
function jump(time) {
  const lead = messages.length ? messages.filter(each => each.send.time_us <= time).slice(-60)[0]?.send.time_us
                               : operations.find(each => each.marked && each.from >= time - 2e6)?.from;
  const before = Math.min(Math.max(time - (lead ?? 0), 1e4), 2e6);
  if (messages.length) show(time - before, before * 1.1); else show(time - before * 1.2, before * 1.4);
}

// Shows the 2 s before the relevant moment, and the marked operations and the last faults if they
// began up to 10 s before it. A causality curve is shown from its start.
function showRelevant() {
  const marked = operations.filter(each => each.marked);
  const moment = run.relevant_us ?? Math.min(run.violation_us, marked.at(-1)?.to ?? Infinity);
  const starts = bars => bars.map(each => each.from).filter(time => time <= moment && time >= moment - 1e7);
  const lastFaults = starts([...faults.values()].flat()).sort((a, b) => a - b).slice(-3);
  const first = run.causality ? 0 : Math.max(0, Math.min(moment - 2e6, ...starts(marked), ...lastFaults));
  const last = Math.max(moment, ...causeWindow().map(([, time]) => time));
  const margin = (last - first) / 10;
  show(first - margin / 2, last - first + 2 * margin);
}

// Shows the requests that an application's report is about, with a margin of at least 15 ms.
function showCaptioned() {
  const first = Math.min(...captioned.map(each => each.from)), last = Math.max(...captioned.map(each => each.to));
  const margin = Math.max((last - first) / 8, 15e3);
  show(first - margin, last - first + 2 * margin);
}

function jumpToCause() {
  const times = causeWindow().map(([, time]) => time), first = Math.min(...times);
  const length = Math.max(Math.max(...times) - first, 5e4);
  show(first - length / 2, length * 2);
}

function zoom(factor, share = 0.5) {
  show(from + span * share * (1 - factor), span * factor);
}

function rearrange() {
  layout = layOut(lanesTop, $('#by-key').checked);
  show(from, span);
}

document.title = $('h1').textContent = run.headline;
$('pre').textContent = run.text;
run.table.forEach((cells, i) => {
  const row = $('table').insertRow();
  for (const text of cells) row.appendChild(document.createElement(i ? 'td' : 'th')).textContent = text;
});
for (const [id, time] of [['#to-violation', run.violation_us], ['#to-relevant', run.relevant_us]])
  Object.assign($(id), {hidden: time === undefined, onclick: () => jump(time)});
if (run.wait_us !== undefined) $('#to-relevant').onclick = showRelevant;
if (captioned.length) Object.assign($('#to-relevant'), {hidden: false, onclick: showCaptioned});
Object.assign($('#to-cause'), {hidden: !causeWindow().length, onclick: jumpToCause});
$('#routine').parentNode.hidden = !messages.length;
$('#zoom-in').onclick = () => zoom(0.5);
$('#zoom-out').onclick = () => zoom(2);
$('#whole').onclick = () => show(0, Infinity);
$('#by-key').onchange = rearrange;
$('#routine').onchange = () => show(from, span);
window.onresize = () => { show(from, span); if (keyEvents.length) drawCloseUp(); };
svg.addEventListener('wheel', event => {
  if (!event.ctrlKey) return;
  event.preventDefault();
  const share = (event.clientX - svg.getBoundingClientRect().left - LEFT) / plotWidth();
  zoom(event.deltaY > 0 ? 1.25 : 0.8, share);
}, {passive: false});
svg.onpointerdown = event => svg.setPointerCapture(event.pointerId);
svg.onpointermove = event => {
  if (event.buttons === 1) show(from - event.movementX * span / plotWidth(), span);
};
if (keyEvents.length) {
  $('#key-events').hidden = false;
  $('#explanation').textContent = run.explanation;
  $('#key-note').textContent = keyEvents.some(key => key.isDecisive)
      ? 'Key events, enlarged and not to scale. The red ones decide the failure.'
      : 'The latest relevant events, enlarged and not to scale. The report ties none of them to the failure.';
  listKeyEvents();
  drawCloseUp();
}
span = Infinity;
rearrange();
// The plots of a run on real nodes are an overview, so that page opens with the whole run.
if (captioned.length) showCaptioned(); else if (run.violation_us !== undefined && !run.load) showRelevant();
