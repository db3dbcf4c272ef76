// The Query view: runs the editor's statements as one request and shows the result of each.
import {RESULT_BYTES_MAX, may, messageOf, outcomeOfError, runSql} from './api.js';
import {button, checkbox, div, fill, h, label, notice, select, span} from './dom.js';
import {createEditor} from './editor.js';
import {count, duration, oneLine, plural, size, visible} from './format.js';
import {grid} from './grid.js';
import {createHistory} from './history.js';
import {ADVICE} from './outcome.js';
import {countsRows, effectOf, splitStatements} from './sql.js';
import {remembered} from './storage.js';

/** Of a longer script, only the failures and the last results are shown, up to this many each. */
const RESULTS_SHOWN_MAX = 50;
const FAILURE_STATUS = {none: 'Failed', unknown: 'Outcome unknown', executed: 'Committed with an error'};

/** @type {((sql: string) => void) | null} */
let runText = null;
let textToRun = '';

/**
 * Switches to this view and runs `sql`.
 * @param {string} sql
 */
export function openInEditor(sql) {
  location.hash = 'query';
  if (runText) runText(sql);
  else textToRun = sql;
}

/** @param {string} statement @param {import('./api.js').Result} result */
function outcome(statement, result) {
  if (result.error) return notice('bad', visible(result.error));
  if (result.columns) return grid(result);
  if (!result.rows_affected || !countsRows(statement)) return div('muted', 'Done.');
  return div('muted', `${plural(result.rows_affected, 'row')} changed.`);
}

/**
 * @param {string[]} statements
 * @param {import('./api.js').Results} response
 * @param {boolean} isTransaction
 * @param {string} advice Follows the error of the whole request.
 */
function resultCards(statements, {results, error, truncated}, isTransaction, advice) {
  const numbered = results.map((result, i) => ({result, i}));
  const failed = numbered.filter(({result}) => result.error);
  const chosen = new Set([...failed.slice(0, RESULTS_SHOWN_MAX), ...numbered.slice(-RESULTS_SHOWN_MAX)]);
  const isPartlyDone = !error && failed.length > 0 && statements.length > 1;
  return [
    error ? notice('bad', visible(error), advice && ` ${advice}`) : null,
    isPartlyDone && notice('warn', isTransaction ? 'A statement failed, so the transaction changed nothing.' :
      `${count(failed.length)} of ${plural(statements.length, 'statement')} failed. The others still ran.`),
    truncated && notice('warn', `The response is larger than ${size(RESULT_BYTES_MAX)}, so the table and its ` +
      'exports have only the first rows, and later results are missing. Add a LIMIT, or export with the shell.'),
    chosen.size < results.length && notice('plain', `Showing ${chosen.size} of ${plural(results.length, 'result')}.`),
    ...numbered.filter(each => chosen.has(each)).map(({result, i}) => div('card stack result',
      statements.length > 1 && h('code', {class: 'clip muted'}, `${i + 1}. ${oneLine(statements[i] || '')}`),
      outcome(statements[i] || '', result))),
  ];
}

/** @returns {import('./main.js').View} */
export function queryView() {
  const editor = createEditor();
  const history = createHistory(editor.setText);
  const level = remembered(select('level',
    {weak: 'weak', linearizable: 'linearizable', strong: 'strong', none: 'none', auto: 'auto'}));
  const freshness = h('input', {name: 'freshness', placeholder: 'any', size: '5'});
  const strict = checkbox('strict');
  const staleness = span('row', label('Freshness', freshness), label(strict, 'Strict'));
  const transaction = checkbox('transaction');
  const start = button('Run', run, 'primary');
  const stop = button('Stop', () => running && running.abort(), 'danger');
  const status = h('span', {class: 'muted', role: 'status'});
  const output = h('div', {class: 'stack', id: 'results'});
  /** @type {AbortController | null} */
  let running = null;

  function refreshControls() {
    staleness.hidden = level.value !== 'none' && level.value !== 'auto';
    stop.hidden = !running;
  }

  async function run() {
    const text = editor.chosenText();
    const statements = splitStatements(text);
    if (running || statements.length === 0) return;
    const {signal} = running = new AbortController();
    const onlyReads = !may('execute') || statements.every(statement => effectOf(statement) === 'read');
    const endpoint = !may('query') ? 'execute' : onlyReads ? 'query' : 'request';
    const parameters = {
      level: level.value, transaction: transaction.checked,
      freshness: !staleness.hidden && freshness.value.trim(), freshness_strict: !staleness.hidden && strict.checked,
    };
    history.add(text.trim());
    refreshControls();
    status.textContent = 'Running…';
    output.classList.add('stale');
    try {
      const response = await runSql(endpoint, statements, parameters, signal);
      const effect = endpoint === 'query' ? 'none' : response.outcome || 'none';
      fill(output, ...resultCards(statements, response, parameters.transaction, ADVICE[effect]));
      const hasFailed = response.error || response.results.some(result => result.error);
      status.textContent = (hasFailed ? FAILURE_STATUS[effect] : 'Finished') +
        (response.time ? ` in ${duration(Number(String(response.time)))}` : '');
    } catch (error) {
      const effect = endpoint === 'query' ? 'none' : outcomeOfError(error);
      fill(output, notice(signal.aborted ? 'warn' : 'bad',
        signal.aborted ? 'Stopped.' : visible(messageOf(error)), ADVICE[effect] && ` ${ADVICE[effect]}`));
      status.textContent = signal.aborted ? 'Stopped' : FAILURE_STATUS[effect];
    }
    running = null;
    output.classList.remove('stale');
    refreshControls();
  }

  start.append(h('kbd', {}, 'Ctrl+Enter'));
  level.addEventListener('change', refreshControls);
  refreshControls();
  const element = div('stack',
    !may('execute') && notice('plain', 'You can read but not write, because you lack the permission "execute".'),
    !may('query') && notice('plain', 'You can write but not read, because you lack the permission "query".'),
    div('card stack', editor.element, div('row', start, stop, status, span('grow'),
      label(transaction, 'One transaction'), label('Read level', level), staleness)),
    output, history.element);
  element.addEventListener('keydown', event => {
    if (event.key === 'Escape' && running) running.abort();
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    run();
  });
  runText = sql => {
    editor.setText(sql);
    run();
  };
  if (textToRun) runText(textToRun);
  textToRun = '';
  return {element};
}
