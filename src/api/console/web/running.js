// The Running view: the statements that run or wait on the leader and on this node.
import {RequestError, getJson, may, messageOf, ownId, poll, request, urlOf} from './api.js';
import {ask, badge, button, div, fill, h, notice, span, table, update, updateRows} from './dom.js';
import {duration, oneLine, visible} from './format.js';

/** @typedef {{id: string, kind: string, state: string, age_ms: number, sql: string}} Statement */

/** @returns {import('./main.js').View} */
export function runningView() {
  const rows = h('tbody');
  const list = table(['Statement', 'Kind', 'Age', 'Node', ''], rows, 'members');
  const empty = div('empty', 'No statement is running.');
  const trouble = h('div', {role: 'alert'});
  const outcome = h('div', {role: 'status'});

  /** @param {Statement} statement @param {boolean} isLocal */
  async function cancel({id, sql}, isLocal) {
    const content = div('stack', h('pre', {}, visible(sql)),
      h('p', {}, 'Its client gets an error, and a write is rolled back.'));
    if (!await ask('Cancel this statement?', content, 'Cancel statement')) return;
    try {
      await request(urlOf(`statements/${encodeURIComponent(id)}`, {noleader: isLocal}), {method: 'DELETE'});
      fill(outcome, notice('good', 'The statement is cancelled, unless it finished first.'));
    } catch (error) {
      const isOver = error instanceof RequestError && error.status === 404;
      fill(outcome, isOver ? notice('plain', 'The statement had already finished.') : notice('bad', messageOf(error)));
    }
  }

  async function refresh() {
    const cells = new Map();
    let failure = '';
    // A follower runs its own reads at the levels none and linearizable, which the leader cannot list.
    for (const isLocal of [false, true]) {
      try {
        /** @type {{node_id: string, statements: Statement[]}} */
        const reply = await getJson(urlOf('statements', {noleader: isLocal, timeout: '2s'}));
        for (const statement of reply.statements) {
          cells.set(statement.id, [
            h('code', {}, oneLine(statement.sql.replace(/\s+/g, ' '))),
            badge(statement.state === 'running' ? 'good' : 'warn', `${statement.kind}, ${statement.state}`),
            duration(statement.age_ms / 1000), oneLine(reply.node_id),
            may('leader-ops') && button('Cancel', () => cancel(statement, isLocal), 'small danger'),
          ]);
        }
      } catch (error) {
        failure = `The statements of ${isLocal ? `node ${ownId()}` : 'the leader'} are unknown: ${messageOf(error)}`;
      }
    }
    update(trouble, failure && notice('warn', failure));
    updateRows(rows, cells);
    list.hidden = cells.size === 0;
    empty.hidden = cells.size > 0 || failure !== '';
  }

  list.hidden = empty.hidden = true;
  return {
    element: div('stack',
      span('muted', `Writes, and reads slower than 10 ms, on the leader and on node ${ownId()}.`,
        !may('leader-ops') && ' Cancelling one needs the permission "leader-ops".'),
      trouble, outcome, div('card', list, empty)),
    show(signal) {
      fill(outcome);
      poll(1000, signal, refresh);
    },
  };
}
