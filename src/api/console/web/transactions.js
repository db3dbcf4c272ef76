// The card about the leader's suspended transactions and the statements that cause conflicts.
import {badge, card, h, span, table, update, updateRows} from './dom.js';
import {age, count, oneLine} from './format.js';

const CONFLICTS_SHOWN = 10;

/** @typedef {{sql?: string, count: number, age_ms: number, keeps_writer: boolean}} Conflict */

/** @param {Conflict} conflict */
function cellsOf(conflict) {
  return [
    conflict.sql === undefined ? span('muted', 'The text needs the permission "query".') :
      h('code', {}, oneLine(conflict.sql.replace(/\s+/g, ' '))),
    count(conflict.count),
    `${age(conflict.age_ms)} ago`,
    conflict.keeps_writer && badge('warn', 'Keeps the writer'),
  ];
}

/** The card stays hidden until the leader has suspended or repeated a transaction. */
export function createTransactionsCard() {
  const figures = h('dl', {class: 'facts'});
  const rows = h('tbody');
  const list = table(['Statement', 'Conflicts', 'Last', ''], rows, 'members');
  const element = card('Transactions on the leader', figures, list);
  element.dataset.card = 'transactions';
  element.hidden = true;

  /** @param {any} leader The leader's status, or null if that is unknown. */
  function draw(leader) {
    // A leader of release 0.2.0 reports none of these.
    const reported = (leader && leader.transactions) || {};
    const {suspended = 0, suspensions = {}, repeats = 0} = reported;
    /** @type {Conflict[]} */
    const conflicts = reported.conflicts || [];
    const values = Object.entries({
      'Suspended now': suspended,
      'Suspended for a write': suspensions.other_write || 0,
      'Suspended when idle': suspensions.idle || 0,
      'Suspended for a silent node': suspensions.silent_owner || 0,
      Repeats: repeats,
    });
    element.hidden = conflicts.length === 0 && values.every(([, value]) => value === 0);
    update(figures, ...values.map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, count(value)))));
    const shown = conflicts.slice(0, CONFLICTS_SHOWN);
    updateRows(rows, new Map(shown.map((conflict, rank) => [String(rank), cellsOf(conflict)])));
    list.hidden = shown.length === 0;
  }

  return {element, draw};
}
