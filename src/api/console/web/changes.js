// The Changes view: follows GET /db/changes, and shows the newest events first.
import {RequestError, messageOf, piecesOf, request, sleep, urlOf} from './api.js';
import {badge, button, div, fill, h, label, notice, span, table, tableRow, update} from './dom.js';
import {oneLine, plural, visible} from './format.js';
import {valueElement} from './grid.js';
import {parseJson} from './json.js';

/** @typedef {Record<string, import('./api.js').Value>} Row */
/**
 * @typedef {object} Change
 * @property {string} op
 * @property {string} [table]
 * @property {Row} [before]
 * @property {Row} [after]
 * @property {import('./api.js').Value} [old_row_id]
 * @property {import('./api.js').Value} [new_row_id]
 * @property {string} [sql]
 * @property {string} [error]
 */
/**
 * @typedef {object} Line
 * @property {number} index
 * @property {Change[]} events
 * @property {number} [commit_timestamp]
 * @property {number} [part]
 * @property {boolean} [more]
 * @property {string} [error]
 */

const SHOWN_MAX = 200;
const COLUMNS_SHOWN_MAX = 30;
const REDRAW_MS = 200;
const RETRY_MS = 2000;
const CAPTURE_IS_OFF = 409;
const NO_LONGER_RETAINED = 410;
/** @type {Record<string, import('./dom.js').Tone>} */
const TONES = {INSERT: 'good', UPDATE: 'second', DELETE: 'bad', GAP: 'warn'};

/** @param {Response} response @returns {AsyncGenerator<Line>} */
async function* linesOf(response) {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const piece of piecesOf(response)) {
    const lines = decoder.decode(piece, {stream: true}).split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() || '';
    for (const line of lines) if (line) yield parseJson(line);
  }
}

/** @param {Change} change */
function describe({op, before, after, sql, error, old_row_id: oldId, new_row_id: newId}) {
  if (error) return visible(error);
  if (sql) return valueElement('SQL', sql);
  if (op === 'LOAD') return 'The whole database was replaced.';
  const row = after || before;
  if (!row) return `rowid ${newId || oldId || 0}`;
  const columns = Object.keys(row);
  return span('fields', ...columns.slice(0, COLUMNS_SHOWN_MAX).map(column => {
    const hasChanged = !!before && !!after &&
      (typeof before[column] !== typeof after[column] || String(before[column]) !== String(after[column]));
    return span('', span('muted', `${oneLine(column, 40)} `),
      hasChanged && h('del', {}, valueElement(column, before[column])), hasChanged && ' → ',
      valueElement(column, row[column]));
  }), columns.length > COLUMNS_SHOWN_MAX && span('muted', `and ${columns.length - COLUMNS_SHOWN_MAX} more`));
}

/** @param {Line} line @param {Change} change */
function rowOf({index, commit_timestamp: time}, change) {
  return tableRow(span('muted', time ? new Date(time).toLocaleTimeString('en-GB') : ''), span('muted', String(index)),
    badge(TONES[change.op] || 'plain', change.op), oneLine(change.table || '', 40), describe(change));
}

/** @returns {import('./main.js').View} */
export function changesView() {
  const tables = h('input', {name: 'watched', placeholder: 'all, or a,b'});
  const pause = button('Pause', () => {
    isPaused = !isPaused;
    restart();
  });
  const state = span('grow');
  const trouble = h('div', {role: 'status'});
  const gap = h('div', {role: 'status'});
  const rows = h('tbody');
  const list = table(['Time', 'Index', 'Change', 'Table', 'Values'], rows, 'changes');
  const empty = div('empty', 'Changes appear here as they are committed.');
  const listCard = div('card', list, empty);
  /** @type {{line: Line, change: Change}[]} */
  let unshown = [];
  let received = 0;
  // The index of the last commit that arrived whole, and the last part that arrived of the next.
  let since = '';
  let sinceTimestamp = 0;
  let lastPart = -1;
  let isPaused = false;
  let isVisible = false;
  let isConnected = false;
  let following = new AbortController();

  function draw() {
    rows.prepend(...unshown.reverse().map(({line, change}) => rowOf(line, change)));
    unshown = [];
    while (rows.rows.length > SHOWN_MAX) rows.deleteRow(-1);
    list.hidden = rows.rows.length === 0;
    empty.hidden = !list.hidden;
    listCard.hidden = list.hidden && !isConnected && !isPaused;
    pause.textContent = isPaused ? 'Resume' : 'Pause';
    update(state, isConnected ? span('dot good', 'Live') : span('dot plain', isPaused ? 'Paused' : 'Not connected'),
      received > 0 && span('muted', `, ${plural(received, 'change')}`),
      received > SHOWN_MAX && span('muted', `, showing the last ${SHOWN_MAX}`));
  }

  /** @param {Line} line */
  function take(line) {
    if (line.error) throw new Error(line.error);
    // After a break inside a large commit, the server sends that commit again from its beginning.
    if (line.events.length > 0 && (line.part || 0) > lastPart) {
      if (unshown.length === 0) setTimeout(draw, REDRAW_MS);
      const newest = line.events.slice(-SHOWN_MAX).map(change => ({line: {...line, events: []}, change}));
      unshown = [...unshown, ...newest].slice(-SHOWN_MAX);
      received += line.events.length;
      lastPart = line.part || 0;
    }
    if (line.more || String(line.index) === since) return;
    since = String(line.index);
    sinceTimestamp = line.commit_timestamp || 0;
    lastPart = -1;
  }

  /** @param {unknown} error */
  function report(error) {
    const status = error instanceof RequestError ? error.status : 0;
    if (status === NO_LONGER_RETAINED) {
      fill(gap, notice('warn', `Changes after index ${since} are no longer retained, so some are missing here.`));
      since = '';
      sinceTimestamp = 0;
      lastPart = -1;
    } else if (status === CAPTURE_IS_OFF) {
      update(trouble, notice('plain', h('strong', {}, 'Change capture is off.'),
        ' Start the nodes with ', h('code', {}, '-cdc-config=feed'), ' to see changes here.'));
    } else {
      update(trouble, notice('warn', `The feed is interrupted: ${visible(messageOf(error))}`));
    }
  }

  /** @param {AbortSignal} signal */
  async function follow(signal) {
    const parameters = {tables: tables.value.trim().replace(/\s*,\s*/g, ','), blob_array: true};
    while (!signal.aborted) {
      try {
        const position = {since, since_timestamp: String(sinceTimestamp)};
        const response = await request(urlOf('db/changes', {...parameters, ...position}), {signal});
        isConnected = true;
        fill(trouble);
        draw();
        for await (const line of linesOf(response)) if (!signal.aborted) take(line);
      } catch (error) {
        if (!signal.aborted) report(error);
      }
      if (signal.aborted) return;
      isConnected = false;
      draw();
      await sleep(RETRY_MS);
    }
  }

  function restart() {
    following.abort();
    following = new AbortController();
    isConnected = false;
    draw();
    if (isVisible && !isPaused) follow(following.signal);
  }

  function clear() {
    unshown = [];
    received = 0;
    fill(rows);
    fill(gap);
    draw();
  }

  tables.addEventListener('change', () => {
    lastPart = -1;
    clear();
    restart();
  });
  return {
    element: div('stack', div('row', state, label('Tables', tables), pause, button('Clear', clear)),
      trouble, gap, listCard),
    show(signal) {
      isVisible = true;
      restart();
      signal.addEventListener('abort', () => {
        isVisible = false;
        restart();
      });
    },
  };
}
