// The Top view: the statements that have cost the leader and this node the most.
import {RequestError, getJson, may, messageOf, ownId, poll, request, urlOf} from './api.js';
import {ask, button, div, fill, h, label, notice, select, span, table, update, updateRows} from './dom.js';
import {age, count, duration, oneLine, plural, visible} from './format.js';

const STATEMENTS_SHOWN = 20;
const TEXT_SHOWN = 160;

/**
 * @typedef {{calls: number, time_ms: number, writer_ms: number, idle_ms: number, rows: number,
 *   full_scans: number, pages: number, conflicts: number}} Figures
 * @typedef {Figures & {id: string, sql: string}} Statement
 * @typedef {{node_id: string, leader: boolean, enabled: boolean, since: string, age_ms: number,
 *   tracked: number, evicted: number, total: Figures, statements: Statement[]}} Page
 */

/** The heading of each figure, by its name for the parameter `sort`. */
const FIGURES = {
  writer: 'Writer held', idle: 'Of that, idle', time: 'Time', calls: 'Calls', rows: 'Rows',
  full_scans: 'Full scans', pages: 'Pages written', conflicts: 'Conflicts',
};

/** @param {Statement} statement */
function cellsOf(statement) {
  const {sql} = statement;
  return [
    h('div', {}, h('code', {}, oneLine(sql, TEXT_SHOWN)), sql.length > TEXT_SHOWN &&
      button('Show all', () => ask('Statement', h('pre', {}, visible(sql))), 'small')),
    ...[statement.writer_ms, statement.idle_ms, statement.time_ms].map(ms => duration(ms / 1000)),
    ...[statement.calls, statement.rows, statement.full_scans, statement.pages, statement.conflicts].map(count),
  ];
}

/** @param {Page} page */
function summaryOf(page) {
  if (!page.enabled) return `Node ${oneLine(page.node_id)} keeps no statistics, because it has -statement-stats=false.`;
  const evicted = page.evicted > 0 ? `, and ${count(page.evicted)} evicted` : '';
  return `Counting since ${oneLine(page.since)}, for ${age(page.age_ms)}: ` +
    `${plural(page.tracked, 'statement')}${evicted}. The writer was held for ${duration(page.total.writer_ms / 1000)}.`;
}

/**
 * The card of one node.
 * @param {boolean} isLocal Whether that is this node, or the leader.
 * @param {() => string} sort
 */
function createNodeCard(isLocal, sort) {
  const name = isLocal ? `node ${ownId()}` : 'the leader';
  const title = h('h2');
  const summary = span('muted');
  const trouble = h('div', {role: 'alert'});
  const outcome = h('div', {role: 'status'});
  const rows = h('tbody');
  const list = table(['Statement', ...Object.values(FIGURES)], rows, 'members');
  const resetButton = may('leader-ops') && button('Reset', reset, 'small danger');
  const element = div('card stack', div('row', title, span('grow'), resetButton), summary, trouble, outcome, list);
  element.dataset.card = isLocal ? 'top-local' : 'top-leader';
  element.hidden = true;
  let refreshes = 0;

  async function reset() {
    if (!await ask(`Reset the statistics of ${name}?`, 'They start again from zero for all users.', 'Reset')) return;
    try {
      await request(urlOf('top', {noleader: isLocal}), {method: 'DELETE'});
      fill(outcome);
      await refresh();
    } catch (error) {
      fill(outcome, notice('bad', messageOf(error)));
    }
  }

  /** @param {Page} page */
  function draw(page) {
    update(title, `${isLocal ? 'Reads on' : 'Leader:'} node ${oneLine(page.node_id)}`);
    update(summary, summaryOf(page));
    update(trouble);
    updateRows(rows, new Map(page.statements.map(statement => [statement.id, cellsOf(statement)])));
    list.hidden = page.statements.length === 0;
    element.hidden = isLocal && page.leader;
  }

  /** @param {unknown} error */
  function drawFailure(error) {
    const isOld = error instanceof RequestError && error.status === 404;
    update(title, isLocal ? `Node ${ownId()}` : 'Leader');
    update(summary);
    update(trouble, notice('warn',
      `The statistics of ${name} are unknown: ${isOld ? 'its version keeps none.' : messageOf(error)}`));
    list.hidden = true;
    element.hidden = false;
  }

  async function refresh() {
    // A response is dropped if a later request, perhaps with another order, has been sent.
    const own = ++refreshes;
    try {
      const page = await getJson(
        urlOf('top', {noleader: isLocal, sort: sort(), limit: String(STATEMENTS_SHOWN), timeout: '2s'}));
      if (own === refreshes) draw(page);
    } catch (error) {
      if (own === refreshes) drawFailure(error);
    }
  }

  return {element, refresh};
}

/** @returns {import('./main.js').View} */
export function topView() {
  const sort = select('sort', FIGURES);
  const cards = [false, true].map(isLocal => createNodeCard(isLocal, () => sort.value));
  const refresh = () => Promise.all(cards.map(each => each.refresh()));
  sort.addEventListener('change', refresh);
  return {
    element: div('stack',
      div('row', span('muted grow', 'Each node counts the statements that it runs. The leader runs all writes.'),
        label('Sort by', sort)),
      ...cards.map(each => each.element)),
    show: signal => poll(2000, signal, refresh),
  };
}
