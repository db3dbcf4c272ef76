// Draws the key events enlarged, above the whole timeline. Each event has a column of the same
// width, so time is stretched between close events and compressed between distant ones.
// view.js has add(), x() and show().
const CLOSE_UP = {left: 76, top: 44, bar: 24, line: 14, character: 7.3, badge: 12, labelLinesMax: 4};

const elapsed = us => us < 1e3 ? `${us} \u00b5s` : us < 1e6 ? `${+(us / 1e3).toPrecision(3)} ms` : `${+(us / 1e6).toPrecision(3)} s`;
const weightOf = keys => keys.some(key => key.isDecisive) ? 'decisive' : 'supporting';

function wrapped(text, columns) {
  const lines = [];
  for (const word of text.split(/[ \n]+/)) {
    if (lines.length && lines.at(-1).length + word.length < columns) lines[lines.length - 1] += ` ${word}`;
    else lines.push(word);
  }
  const rest = lines.splice(CLOSE_UP.labelLinesMax - 1).join(' ');
  return [...lines, rest].filter(Boolean).map(line => shortened(line, columns));
}

const laneRank = name => name === 'cluster' ? 0 : roles.has(name) ? 1 : 2;
const byLane = (a, b) => laneRank(a) - laneRank(b) || byName(a, b);
// A label keeps to the side of its lane that its arrow does not use.
const isLabelAbove = ({lane, arrow}) => arrow ? byLane(lane, arrow.lane) < 0 : laneRank(lane) < 2;

// The lanes that the key events involve, with room on each side for the longest label.
function closeUpLanes(labels) {
  const names = new Set(keyEvents.flatMap(key => [key.lane, key.arrow?.lane]).filter(Boolean));
  const room = (name, isAbove) => CLOSE_UP.line * Math.max(0, ...keyEvents.map(
      (key, i) => key.lane === name && isLabelAbove(key) === isAbove ? labels[i].length : 0));
  const lanes = new Map();
  let bottom = CLOSE_UP.top;
  for (const name of [...names].sort(byLane)) {
    const bars = roles.get(name) ?? operations.filter(each => each.client === name && each.marked);
    bottom += room(name, true);
    lanes.set(name, {bars, y: bottom + CLOSE_UP.bar / 2});
    bottom += CLOSE_UP.bar + room(name, false) + 20;
  }
  return {lanes, bottom: bottom - 12};
}

// Returns the function from a time to its x, which is linear between two key events.
function stretchedScale(centre, right) {
  return time => {
    const next = keyEvents.findIndex(key => key.time >= time);
    if (next < 0) return right;
    if (keyEvents[next].time === time) return centre(next);
    if (next === 0) return CLOSE_UP.left;
    const share = (time - keyEvents[next - 1].time) / (keyEvents[next].time - keyEvents[next - 1].time);
    return centre(next - 1) + share * (centre(next) - centre(next - 1));
  };
}

// A bar's label goes into the first gap between the lane's badges that has room for it.
function drawStretchedBar(each, y, xOf, badges, parent) {
  const left = xOf(each.from), right = xOf(each.to < run.end_us ? each.to : Infinity);
  if (right - left < 1) return;
  const rect = add('rect', {class: each.style, x: left, y: y - CLOSE_UP.bar / 2, width: right - left - 1,
                            height: CLOSE_UP.bar}, '', parent);
  add('title', {}, `${each.label}\n${seconds(each.from)} to ${seconds(each.to)} s`, rect);
  const starts = [left, ...badges.map(at => at + CLOSE_UP.badge)].filter(at => at >= left && at < right);
  const roomAt = start => Math.min(right, ...badges.filter(at => at + CLOSE_UP.badge > start)
      .map(at => at - CLOSE_UP.badge)) - start;
  const start = starts.find(at => roomAt(at) > each.label.length * CHARACTER + 6);
  if (start !== undefined) add('text', {x: start + 4, y: y + 4}, each.label, parent);
}

// A message's arrow ends at the edge of a badge or bar.
function drawStretchedArrow({time, isIncoming, isLost}, [badgeX, badgeY], otherY, xOf, parent) {
  const inset = Math.sign(otherY - badgeY) * CLOSE_UP.badge;
  const ends = [[badgeX, badgeY + inset], [time === undefined ? badgeX : xOf(time), otherY - inset]];
  const [[x1, y1], [x2, y2]] = isIncoming ? ends.reverse() : ends;
  add('line', {class: isLost ? 'arrow lost' : 'arrow', x1, y1, x2, y2}, '', parent);
}

function drawCloseUp() {
  const figure = $('#close-up');
  figure.replaceChildren();
  const right = Math.max(figure.clientWidth, 200), column = (right - CLOSE_UP.left) / keyEvents.length;
  const centre = i => CLOSE_UP.left + (i + 0.5) * column, xOf = stretchedScale(centre, right);
  const labels = keyEvents.map(key => wrapped(key.label, Math.max(Math.floor(column / CLOSE_UP.character) - 1, 4)));
  const {lanes, bottom} = closeUpLanes(labels);
  figure.setAttribute('height', bottom);
  keyEvents.forEach((key, i) => {
    if (key.isDecisive)
      add('rect', {class: 'shade window', x: centre(i) - column / 2 + 1, y: 0, width: column - 2, height: bottom}, '', figure);
    add('text', {class: 'centred', x: centre(i), y: 15}, `${(key.time / 1e6).toFixed(3)} s`, figure);
    if (i) add('text', {class: 'centred gap', x: centre(i), y: 30}, `+${elapsed(key.time - keyEvents[i - 1].time)}`, figure);
  });
  for (const [name, {bars, y}] of lanes) {
    add('text', {x: 0, y: y + 4}, shortened(name, Math.floor(CLOSE_UP.left / CHARACTER)), figure);
    add('line', {class: 'grid', x1: CLOSE_UP.left, x2: right, y1: y, y2: y}, '', figure);
    const badges = keyEvents.flatMap((key, i) => key.lane === name ? [centre(i)] : []);
    for (const each of bars) drawStretchedBar(each, y, xOf, badges, figure);
  }
  keyEvents.forEach(({arrow, lane}, i) => {
    if (arrow) drawStretchedArrow(arrow, [centre(i), lanes.get(lane).y], lanes.get(arrow.lane).y, xOf, figure);
  });
  keyEvents.forEach((key, i) => {
    const group = add('g', {class: weightOf([key])}, '', figure), {y} = lanes.get(key.lane);
    add('title', {}, key.text, add('circle', {cx: centre(i), cy: y, r: CLOSE_UP.badge}, '', group));
    add('text', {class: 'centred number', x: centre(i), y: y + 4}, `${i + 1}`, group);
    const firstLine = isLabelAbove(key) ? y - CLOSE_UP.bar / 2 - 5 - (labels[i].length - 1) * CLOSE_UP.line
                                        : y + CLOSE_UP.bar / 2 + CLOSE_UP.line;
    labels[i].forEach((line, row) =>
        add('text', {class: 'centred label', x: centre(i), y: firstLine + row * CLOSE_UP.line}, line, group));
  });
}

// Numbers the key events in the timeline below. Events that are too close to tell apart share a mark.
function markKeyEvents(top) {
  const clusters = [];
  keyEvents.forEach((key, i) => {
    if (key.time < from || key.time > from + span) return;
    const last = clusters.at(-1);
    if (last && x(key.time) - x(last.keys[0].time) < 44) last.keys.push(key); else clusters.push({first: i + 1, keys: [key]});
  });
  for (const {first, keys} of clusters) {
    const group = add('g', {class: `key-mark ${weightOf(keys)}`}), at = x(keys[0].time);
    const name = keys.length > 1 ? `${first}\u2013${first + keys.length - 1}` : `${first}`;
    for (const {time} of keys) add('line', {x1: x(time), x2: x(time), y1: top + 16, y2: layout.bottom}, '', group);
    const size = name.length * CHARACTER + 9;
    add('rect', {x: at - size / 2, y: top, width: size, height: 16, rx: 8}, '', group);
    add('text', {class: 'centred number', x: at, y: top + 12}, name, group);
  }
}

// A click on an event zooms the timeline to the 20 ms around it.
function listKeyEvents() {
  for (const key of keyEvents) {
    const item = $('#key-list').appendChild(document.createElement('li'));
    item.className = weightOf([key]);
    Object.assign(item.appendChild(document.createElement('button')), {
      textContent: `${seconds(key.time)} s`, title: 'Zoom the timeline to this event',
      onclick: () => { show(key.time - 1e4, 2e4); svg.scrollIntoView({block: 'nearest'}); }});
    item.append(` ${key.text}`);
  }
}
