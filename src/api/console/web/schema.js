// The Schema view: the tables and views, and the columns, indexes and triggers of the chosen one.
import {may, messageOf, outcomeOfError, rowsOf, runSql} from './api.js';
import {ask, button, card, div, fill, h, notice, span, table, tableRow} from './dom.js';
import {coloured} from './editor.js';
import {oneLine, plural, visible} from './format.js';
import {ADVICE} from './outcome.js';
import {openInEditor} from './query.js';
import {quoteName, quoteText} from './sql.js';

/** @typedef {{type: string, name: string, owner: string, sql: string}} SchemaObject */

const LISTED_MAX = 1000;

/**
 * Falls back to this node's own copy if there is no leader.
 * @param {string} sql
 * @param {AbortSignal} signal
 */
async function read(sql, signal) {
  /** @param {string} level */
  const at = async level => (await rowsOf([sql], {level}, signal))[0];
  return at('weak').catch(() => at('none'));
}

/** @param {SchemaObject} object */
const definition = object => h('pre', {}, ...coloured(visible(object.sql)));

/** @param {string} name @param {AbortSignal} signal */
async function columnsTable(name, signal) {
  const rows = await read(`SELECT c.name, c.type, c."notnull", c.pk, c.hidden, c.dflt_value,
    (SELECT group_concat(f."table", ', ') FROM pragma_foreign_key_list(${quoteText(name)}) f WHERE f."from" = c.name)
    FROM pragma_table_xinfo(${quoteText(name)}) c WHERE c.hidden <> 1`, signal);
  return table(['Column', 'Type', 'Constraints', 'Default'], h('tbody', {},
    ...rows.map(([column, type, notNull, key, generated, initial, parent]) => tableRow(
      h('code', {}, oneLine(String(column))), oneLine(String(type)),
      span('muted', [key && 'primary key', notNull && 'not null', generated && 'generated',
        parent && `references ${oneLine(String(parent))}`].filter(Boolean).join(', ')),
      initial !== null && h('code', {}, oneLine(String(initial)))))));
}

/**
 * Counts on this node, and gives up on a large table.
 * @param {string} name
 * @param {AbortSignal} signal
 */
async function rowCount(name, signal) {
  try {
    const [[[rows]]] = await rowsOf([`SELECT count(*) FROM ${quoteName(name)}`],
      {level: 'none', db_timeout: '2s'}, signal);
    return plural(Number(rows), 'row');
  } catch (error) {
    return `Rows not counted: ${oneLine(messageOf(error))}`;
  }
}

/** @returns {import('./main.js').View} */
export function schemaView() {
  const filter = h('input', {type: 'search', placeholder: 'Filter', 'aria-label': 'Filter tables'});
  const list = div('list scroll');
  const details = h('div', {class: 'stack', id: 'details'});
  const trouble = h('div', {role: 'alert'});
  /** @type {SchemaObject[]} */
  let objects = [];
  let chosen = '';
  let loading = new AbortController();

  const relations = () => objects.filter(({type}) => type === 'table' || type === 'view');

  function restartLoading() {
    loading.abort();
    loading = new AbortController();
    return loading.signal;
  }

  /** @param {SchemaObject} object */
  function dropButton({type, name}) {
    const sql = `DROP ${type.toUpperCase()} ${quoteName(name)}`;
    return may('execute') && button(`Drop ${type}`, async () => {
      const warning = div('stack', h('pre', {}, visible(sql)), h('p', {}, 'This cannot be undone.'));
      if (!await ask(`Drop this ${type} on all nodes?`, warning, `Drop ${type}`)) return;
      /** @param {string} text @param {import('./outcome.js').Outcome} outcome */
      const fail = (text, outcome) => fill(trouble, notice('bad', `${visible(text)} ${ADVICE[outcome]}`));
      await runSql('execute', [sql]).then(({results, error, outcome = 'none'}) => {
        const failure = error || results.map(result => result.error).find(Boolean);
        return failure ? fail(failure, outcome) : load();
      }, error => fail(messageOf(error), outcomeOfError(error)));
    }, 'small danger');
  }

  /** @param {SchemaObject} object */
  async function showDetails(object) {
    const signal = restartLoading();
    chosen = object.name;
    for (const entry of list.querySelectorAll('button')) {
      if (entry.value === chosen) entry.setAttribute('aria-current', 'true');
      else entry.removeAttribute('aria-current');
    }
    const columns = await columnsTable(chosen, signal).catch(error => notice('bad', visible(messageOf(error))));
    if (signal.aborted) return;
    const rows = span('muted grow');
    /** @param {string} title @param {string} type */
    const attached = (title, type) => {
      const found = objects.filter(each => each.type === type && each.owner.toLowerCase() === chosen.toLowerCase());
      return found.length > 0 &&
        card(title, ...found.map(each => div('row', div('grow', definition(each)), dropButton(each))));
    };
    fill(details,
      div('card stack', div('row', h('h2', {}, oneLine(chosen)), rows,
        button('Show rows', () => openInEditor(`SELECT * FROM ${quoteName(object.name)} LIMIT 100;`), 'small'),
        dropButton(object)), columns),
      attached('Indexes', 'index'), attached('Triggers', 'trigger'), card('Definition', definition(object)));
    if (object.type === 'table') rows.textContent = await rowCount(chosen, signal);
  }

  function showList() {
    const matches = relations().filter(({name}) => name.toLowerCase().includes(filter.value.toLowerCase()));
    fill(list, ...matches.slice(0, LISTED_MAX).map(object => {
      const entry = button('', () => showDetails(object));
      entry.value = object.name;
      if (object.name === chosen) entry.setAttribute('aria-current', 'true');
      fill(entry, span('clip', oneLine(object.name)), object.type === 'view' && h('small', {class: 'muted'}, 'view'));
      return entry;
    }), matches.length > LISTED_MAX && span('muted', `Filter to see the other ${matches.length - LISTED_MAX}.`));
  }

  async function load() {
    const signal = restartLoading();
    try {
      const rows = await read(`SELECT type, name, tbl_name, sql FROM sqlite_schema
        WHERE sql IS NOT NULL AND name NOT LIKE 'sqlite!_%' ESCAPE '!' ORDER BY name COLLATE NOCASE`, signal);
      objects = rows.map(row => row.map(String)).map(([type, name, owner, sql]) => ({type, name, owner, sql}));
    } catch (error) {
      if (!signal.aborted) fill(trouble, notice('bad', visible(messageOf(error))));
      return;
    }
    fill(trouble);
    showList();
    const object = relations().find(({name}) => name === chosen) || relations()[0];
    if (object) await showDetails(object);
    else fill(details, div('card empty', 'The database has no tables yet. Create one in the Query view.'));
  }

  filter.addEventListener('input', showList);
  return {element: div('stack', trouble, div('split', div('card stack', filter, list), details)), show: load};
}
