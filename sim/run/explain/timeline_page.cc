#include "sim/run/explain/timeline_page.h"

namespace lockstep::sim {
namespace {

constexpr std::string_view kPageMarkup = R"html(<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>lockstep-sim</title>
<style>
:root { color-scheme: light dark; --back: #fff; --text: #1c2128; --grid: #d8dee4; --line: #59636e;
  --leader: #7fd492; --follower: #c3dcf7; --candidate: #f7d774; --down: #d0d4d9; --fault: #f5b48c;
  --ok: #7fd492; --fail: #d0d4d9; --info: #f7d774; --bad: #cf222e; }
@media (prefers-color-scheme: dark) {
  :root { --back: #14181d; --text: #e6edf3; --grid: #30363d; --line: #9ba5b0; --leader: #1f7a3a;
    --follower: #24466e; --candidate: #806410; --down: #3d444d; --fault: #8f4517; --ok: #1f7a3a;
    --fail: #4d555f; --info: #806410; --bad: #ff7b72; }
}
body { margin: 16px; background: var(--back); color: var(--text); font: 14px system-ui, sans-serif; }
h1 { font-size: 18px; }
pre { overflow-x: auto; font-size: 12px; }
svg { display: block; width: 100%; cursor: grab; user-select: none; touch-action: pan-y; }
svg text { fill: var(--text); font: 11px monospace; pointer-events: none; }
#legend span { padding: 1px 6px; margin-right: 4px; white-space: nowrap; }
.leader { --fill: var(--leader); } .follower { --fill: var(--follower); }
.candidate, .pre_candidate { --fill: var(--candidate); } .down { --fill: var(--down); }
.fault { --fill: var(--fault); } .ok { --fill: var(--ok); } .fail { --fill: var(--fail); }
.info { --fill: var(--info); }
rect { fill: var(--fill); } #legend span { background: var(--fill); }
rect.marked { stroke: var(--bad); stroke-width: 3; } #legend .marked { outline: 2px solid var(--bad); }
.grid { stroke: var(--grid); } .violation { stroke: var(--bad); stroke-width: 2; }
.message { stroke: var(--line); marker-end: url(#arrow); } .message:hover { stroke-width: 3; }
.message.drop { stroke: var(--bad); stroke-dasharray: 3 3; marker-end: none; }
#arrow { fill: var(--line); }
</style>
<h1></h1>
<p>
<button id="to-violation" hidden>Jump to the violation</button>
<button id="to-relevant" hidden>Jump to the relevant events</button>
<button id="zoom-in">Zoom in</button> <button id="zoom-out">Zoom out</button>
<button id="whole">Whole run</button>
<label><input type="checkbox" id="routine" checked> AppendEntries</label>
</p>
<p id="legend">Nodes: <span class="leader">leader</span><span class="candidate">candidate</span><span
class="follower">follower</span><span class="down">down</span><span class="fault">fault</span>
Operations: <span class="ok">ok</span><span class="fail">failed</span><span
class="info">unknown</span><span class="marked">named in the violation</span></p>
<svg role="img" aria-label="Timeline of the run"></svg>
<p id="note"></p>
<pre></pre>
)html";

// Turns events into rows of bars, and pairs each message's send with its arrivals.
constexpr std::string_view kPageModel = R"js(
const $ = selector => document.querySelector(selector);
const [run, events, messageEvents] =
    ['#run', '#events', '#messages'].map(id => JSON.parse($(id).textContent));
const seconds = us => (us / 1e6).toFixed(6);
const details = e => Object.entries(e)
    .filter(([key]) => !['step', 'time_us', 'kind', 'type', 'name', 'node'].includes(key))
    .map(([key, value]) => `${key}=${value}`).join(' ');
const append = (map, key, item) => (map.get(key) ?? map.set(key, []).get(key)).push(item);
const bar = (e, style, label) => ({from: e.time_us, to: run.end_us, style, label, tip: details(e)});

function roleBars() {
  const lanes = new Map();
  for (const e of events) {
    const isRole = e.kind === 'role' && e.type !== 'membership';
    if (!isRole && e.kind !== 'node') continue;
    const state = {start: 'starting', repair: 'repairing'}[e.type] ?? 'down';
    const label = isRole ? `${e.type.replace('_', '-')} ${e.term}` : state;
    const last = lanes.get(e.node)?.at(-1);
    if (last?.label === label) { last.tip = details(e); continue; }
    if (last) last.to = e.time_us;
    append(lanes, e.node, bar(e, isRole ? e.type : 'down', label));
  }
  return lanes;
}

function faultBars() {
  const links = ['partition', 'link_cut'], ofProcess = ['pause', 'stall'];
  const lasting = [...links, ...ofProcess, 'clog', 'foreign_messages', 'slow_disk', 'disk_full',
                   'clock_drift'];
  const same = (a, b) => ['type', 'node', 'to', 'worker', 'sides'].every(key => a[key] === b[key]);
  const lanes = new Map();
  let open = [];
  const close = (time, ends) => open = open.filter(each => !ends(each.e) || void (each.bar.to = time));
  for (const e of events) {
    if (e.kind === 'node') close(e.time_us, f => f.node === e.node && ofProcess.includes(f.type));
    if (e.kind !== 'fault' && e.kind !== 'heal') continue;
    const healsLinks = e.kind === 'heal' && e.type === 'partition';
    close(e.time_us, f => same(f, e) || (healsLinks && links.includes(f.type)));
    if (e.kind === 'heal') continue;
    const what = e.sides ?? e.worker ?? (e.to ? `to ${e.to}` : '');
    const drawn = bar(e, 'fault', `${e.type.replaceAll('_', ' ')} ${what}`.trim());
    if (lasting.includes(e.type)) open.push({e, bar: drawn}); else drawn.to = drawn.from;
    append(lanes, e.node ?? 'network', drawn);
  }
  return lanes;
}

function operationBars() {
  const lanes = new Map(), open = new Map(), marked = new Set(run.marked);
  for (const e of events.filter(each => each.kind === 'client')) {
    if (!open.has(e.op)) {
      open.set(e.op, bar(e, 'info', ''));
      // A client continues under a new number, 1000 higher, after an unknown outcome.
      append(lanes, `client ${e.client % 1000}`, open.get(e.op));
    }
    const drawn = open.get(e.op), result = e.value ?? e.rows;
    drawn.label = `${e.name}${e.key ? ` k${e.key}` : ''}${result ? ` = ${result}` : ''}`;
    drawn.tip = `on ${e.node} ${details(e)}`;
    if (e.type !== 'invoke') Object.assign(drawn, {to: e.time_us, style: e.type});
    drawn.marked = marked.has(e.op);
  }
  return lanes;
}

// Spreads bars over as few rows as keep them from overlapping.
function packed(bars = []) {
  const rows = [];
  for (const each of bars) {
    const row = rows.find(other => other.at(-1).to <= each.from);
    if (row) row.push(each); else rows.push([each]);
  }
  return rows;
}

const roles = roleBars(), faults = faultBars(), operations = operationBars();
const rows = [], laneY = new Map();
let height = 24;
function addRow(name, bars, size, gap = 0) {
  rows.push({name, bars, y: height += gap, size});
  height += size + 2;
}
packed(faults.get('network')).forEach((bars, i) => addRow(i ? '' : 'network', bars, 14));
for (const node of [...roles.keys()].sort()) {
  addRow(node, roles.get(node), 20, 18);
  laneY.set(node, height - 12);
  for (const bars of packed(faults.get(node))) addRow('', bars, 14);
}
[...operations.keys()].sort().forEach((name, i) => addRow(name, operations.get(name), 14, i ? 0 : 18));

const sends = new Map(messageEvents.filter(e => e.type === 'send').map(e => [e.id, e]));
const messages = messageEvents.filter(e => e.type !== 'send' && sends.has(e.id))
    .map(arrival => ({send: sends.get(arrival.id), arrival}));
)js";

constexpr std::string_view kPageView = R"js(
const svg = $('svg'), LEFT = 70, RIGHT = 12, CHARACTER = 6.7, MESSAGES_MAX = 400;
const total = Math.max(run.end_us, 1000);
let from = 0, span = total;
const plotWidth = () => svg.clientWidth - LEFT - RIGHT;
const x = time => LEFT + (time - from) / span * plotWidth();

function add(tag, attributes, text, parent = svg) {
  const element = document.createElementNS(svg.namespaceURI, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  if (text) element.textContent = text;
  return parent.appendChild(element);
}

function drawAxis() {
  const rough = span * 110 / plotWidth(), power = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map(factor => factor * power).find(each => each >= rough);
  for (let time = Math.ceil(from / step) * step; time <= from + span; time += step) {
    add('line', {class: 'grid', x1: x(time), x2: x(time), y1: 16, y2: height});
    add('text', {x: x(time), y: 11, 'text-anchor': 'middle'}, `${+seconds(time)} s`);
  }
}

function drawRow({name, bars, y, size}) {
  const baseline = y + size / 2 + 4, right = LEFT + plotWidth();
  add('text', {x: 0, y: baseline}, name);
  const shown = bars.filter(each => each.to >= from && each.from <= from + span);
  shown.forEach((each, i) => {
    const left = Math.max(LEFT, x(each.from));
    const width = Math.max(each.style === 'fault' ? 3 : 1, Math.min(right, x(each.to)) - left - 1);
    const rect = add('rect', {class: each.style + (each.marked ? ' marked' : ''), x: left, y, width,
                              height: size});
    add('title', {}, `${each.label}\n${seconds(each.from)} to ${seconds(each.to)} s\n${each.tip}`, rect);
    // The label of a fault may run past its bar, up to the next one.
    const next = i + 1 < shown.length ? x(shown[i + 1].from) : right;
    const fits = Math.floor(((each.style === 'fault' ? next - left : width) - 6) / CHARACTER);
    const label = each.label.length > fits ? `${each.label.slice(0, fits - 1)}\u2026` : each.label;
    if (fits >= 4) add('text', {x: left + 5, y: baseline}, label);
  });
}

// Returns what the reader should know about the messages that are not drawn.
function drawMessages() {
  if (!messages.length) return '';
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
  svg.setAttribute('height', height + 4);
  const arrow = add('marker', {id: 'arrow', markerWidth: 6, markerHeight: 6, refX: 6, refY: 3,
                               orient: 'auto', markerUnits: 'userSpaceOnUse'});
  add('path', {d: 'M0,0 L6,3 L0,6 z'}, '', arrow);
  drawAxis();
  rows.forEach(drawRow);
  $('#note').textContent = `Drag to pan, Ctrl+scroll to zoom, hover for details. ${drawMessages()}` +
      (run.truncated ? ` Events before ${seconds(events[0].time_us)} s were not kept.` : '');
  const at = run.violation_us;
  if (at >= from && at <= from + span)
    add('line', {class: 'violation', x1: x(at), x2: x(at), y1: 14, y2: height + 4});
}

// Shows the last 60 messages before `time`, but at least 10 ms and at most 2 s.
function jump(time) {
  const first = messages.filter(each => each.send.time_us <= time).slice(-60)[0];
  const before = Math.min(Math.max(time - (first?.send.time_us ?? 0), 1e4), 2e6);
  show(time - before, before * 1.1);
}

function zoom(factor, share = 0.5) {
  show(from + span * share * (1 - factor), span * factor);
}

document.title = $('h1').textContent = run.headline;
$('pre').textContent = run.text;
for (const [id, time] of [['#to-violation', run.violation_us], ['#to-relevant', run.relevant_us]])
  Object.assign($(id), {hidden: time === undefined, onclick: () => jump(time)});
$('#zoom-in').onclick = () => zoom(0.5);
$('#zoom-out').onclick = () => zoom(2);
$('#whole').onclick = () => show(0, Infinity);
$('#routine').onchange = window.onresize = () => show(from, span);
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
show(0, Infinity);
)js";

}  // namespace

std::string timeline_page(std::string_view data) {
  std::string page(kPageMarkup);
  page.append(data).append("<script>").append(kPageModel).append(kPageView);
  return page + "</script>\n</html>\n";
}

}  // namespace lockstep::sim
