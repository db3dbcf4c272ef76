// Turns the page's events into lanes of bars, and pairs each message's send with its arrivals.
// page.h describes the data.
const $ = selector => document.querySelector(selector);
// A request id has 64 bits, which a JavaScript number would round.
const [run, events, messageEvents] = ['#run', '#events', '#messages']
    .map(id => JSON.parse($(id).textContent.replace(/([{,]"request":)(\d+)/g, '$1"$2"')));
// A fault's `type` may be its name in an earlier release.
for (const e of [...events, ...run.direct, ...run.relevant]) e.type = e.fault ?? e.type;
const seconds = us => (us / 1e6).toFixed(6);
const UNLISTED = ['step', 'time_us', 'kind', 'type', 'fault', 'name', 'node', 'lasts_us', 'point_us', 'label'];
const details = e => Object.entries(e).filter(([key]) => !UNLISTED.includes(key))
    .map(([key, value]) => `${key}=${value}`).join(' ');
const append = (map, key, item) => (map.get(key) ?? map.set(key, []).get(key)).push(item);
const byName = (a, b) => a.localeCompare(b, 'en', {numeric: true});
const bar = (e, style, label) => ({
  from: e.time_us, to: e.lasts_us === undefined ? run.end_us : e.time_us + e.lasts_us, style, label,
  tip: details(e), point: e.point_us === undefined ? undefined : e.time_us + e.point_us});

function roleBars() {
  const lanes = new Map();
  for (const e of events) {
    const isRole = e.kind === 'role' && e.type !== 'membership';
    if (!isRole && e.kind !== 'node') continue;
    const state = {start: 'starting', repair: 'repairing', silent: 'no response'}[e.type] ?? 'down';
    const label = isRole ? `${e.type.replace('_', '-')} ${e.term}` : state;
    const last = lanes.get(e.node)?.at(-1);
    if (last?.label === label) { last.tip = details(e); continue; }
    if (last) last.to = e.time_us;
    append(lanes, e.node, bar(e, isRole ? e.type : 'down', label));
  }
  return lanes;
}

// The first pattern that matches a fault's name gives its colour.
const FAMILIES = [
  ['clock', /clock/],
  ['network', /partition|block_|link|clog|message|packet|reset|address|^lose_re/],
  ['disk', /disk|power|corrupt|^fail_/],
  ['operator', /member|rolling|binary|transfer|snapshot/],
  ['process', /./]];
const faultStyle = name => `fault ${FAMILIES.find(([, pattern]) => pattern.test(name))[0]}`;

function faultBars() {
  const links = ['partition', 'link_cut', 'block_inbound', 'block_outbound'], ofProcess = ['pause', 'stall'];
  const lasting = [...links, ...ofProcess, 'clog', 'foreign_messages', 'slow_disk', 'disk_full',
                   'clock_drift', 'hold_messages'];
  const same = (a, b) => ['type', 'node', 'to', 'worker', 'sides', 'message', 'one_in'].every(key => a[key] === b[key]);
  const lanes = new Map();
  let open = [];
  const close = (time, ends) => open = open.filter(each => !ends(each.e) || void (each.bar.to = time));
  for (const e of events) {
    if (e.kind === 'node') close(e.time_us, f => f.node === e.node && ofProcess.includes(f.type));
    if (e.kind !== 'fault' && e.kind !== 'heal') continue;
    const healsLinks = e.kind === 'heal' && e.type === 'partition';
    close(e.time_us, f => same(f, e) || (healsLinks && links.includes(f.type)));
    if (e.kind === 'heal') continue;
    const what = e.sides ?? e.worker ?? e.message ?? (e.to ? `to ${e.to}` : '');
    const drawn = bar(e, faultStyle(e.type), `${e.type} ${what}`.trim());
    drawn.isFault = true;
    if (e.lasts_us === undefined) {
      if (lasting.includes(e.type) || e.one_in) open.push({e, bar: drawn}); else drawn.to = drawn.from;
    }
    append(lanes, e.node ?? '', drawn);
  }
  return lanes;
}

function operationBars() {
  const bars = new Map(), marked = new Set(run.marked);
  // The calls of the real client have no `op` that would pair them with their returns.
  for (const e of events.filter(each => each.kind === 'client' && each.op !== undefined)) {
    if (!bars.has(e.op)) bars.set(e.op, bar(e, 'info', ''));
    const drawn = bars.get(e.op), result = e.value ?? e.rows;
    // An application's response was held, and its client has waited until now.
    if (e.type === 'delivered') {
      Object.assign(drawn, {point: drawn.to, to: e.time_us, caption: `${drawn.caption}, delivered late`});
      continue;
    }
    drawn.label = e.label ?? `${e.name}${e.key ? ` k${e.key}` : ''}${result ? ` = ${result}` : ''}`;
    // Only the requests of an application have a route.
    if (e.route) {
      drawn.label = `${e.name.replace('request ', '')} ${e.sql ?? ''}`.trim();
      drawn.caption = `${drawn.label} \u2192 ${e.result ?? 'in progress'}${e.index ? ', committed' : ''}`;
    }
    drawn.tip = `on ${e.node} ${details(e)}`;
    if (e.type !== 'invoke') Object.assign(drawn, {to: e.time_us + (e.lasts_us ?? 0), style: e.type});
    drawn.marked = marked.has(e.op);
    // A simulated client continues under a new number, 1000 higher, after an unknown outcome.
    drawn.client = typeof e.client === 'string' ? e.client : `client ${e.client % 1000}`;
    drawn.key = e.key ? `key ${e.key}` : 'other';
  }
  return bars;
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

const roles = roleBars(), faults = faultBars(), operationsByNumber = operationBars();
const operations = [...operationsByNumber.values()];
// The requests of an application that the report is about. Each also gets a row with its caption.
const captioned = operations.filter(each => each.marked && each.caption);

// The rows of bars from `top` downwards, and the height at which each node's messages start and end.
function layOut(top, byKey) {
  const rows = [], laneY = new Map();
  let bottom = top;
  const addRow = (name, bars, size, gap = 0) => {
    rows.push({name, bars, y: bottom += gap, size});
    bottom += size + 2;
  };
  packed(faults.get('')).forEach((bars, i) => addRow(i ? '' : 'cluster', bars, 14));
  for (const node of [...new Set([...roles.keys(), ...faults.keys()])].filter(Boolean).sort(byName)) {
    addRow(node, roles.get(node) ?? [], 20, messageEvents.length ? 18 : 8);
    laneY.set(node, bottom - 12);
    for (const bars of packed(faults.get(node))) addRow('', bars, 14);
  }
  const lanes = new Map();
  for (const each of operations) append(lanes, byKey ? each.key : each.client, each);
  bottom += 16;
  for (const name of [...lanes.keys()].sort(byName)) {
    if (byKey) packed(lanes.get(name)).forEach((bars, i) => addRow(i ? '' : name, bars, 14, i ? 0 : 6));
    else addRow(name, lanes.get(name), 14);
  }
  captioned.forEach((each, i) =>
      addRow(each.client, [{...each, marked: false, point: undefined, isCaption: true}], 14, i ? 2 : 16));
  return {rows, laneY, bottom};
}

const sends = new Map(messageEvents.filter(e => e.type === 'send').map(e => [e.id, e]));
const messages = messageEvents.filter(e => e.type !== 'send' && sends.has(e.id))
    .map(arrival => ({send: sends.get(arrival.id), arrival}));
