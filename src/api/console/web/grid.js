// Shows the rows of a result, one page at a time, so that a large result stays fast.
import {ask, button, div, download, fill, h, span} from './dom.js';
import {blobLiteral, toCsv, toJson} from './export.js';
import {count, oneLine, plural, size, timestamp, visible} from './format.js';
import {ExactNumber} from './json.js';

/** @typedef {import('./api.js').Value} Value */

const PAGE_ROWS = 100;
const PAGE_CELLS_MAX = 5000;
const CELL_CHARACTERS = 80;
const DIALOG_CHARACTERS = 200000;

/** @param {Value} value */
const isNumber = value => typeof value === 'number' || value instanceof ExactNumber;

/** @param {string} column @param {string | number[]} value */
function showWhole(column, value) {
  const isText = typeof value === 'string';
  const start = isText ? visible(value.slice(0, DIALOG_CHARACTERS)) : blobLiteral(value.slice(0, DIALOG_CHARACTERS));
  ask(`${oneLine(column)}: ${isText ? plural(value.length, 'character') : size(value.length)}`,
    div('stack', value.length > DIALOG_CHARACTERS && div('muted', 'This is the beginning. An export has all of it.'),
      h('pre', {}, start)));
}

/**
 * Shows a value on one line, with a button for the rest of a long one.
 * @param {string} column
 * @param {Value} value
 */
export function valueElement(column, value) {
  if (value === null) return span('null', 'NULL');
  if (typeof value !== 'string' && !Array.isArray(value)) return span('', String(value));
  const isText = typeof value === 'string';
  const limit = isText ? CELL_CHARACTERS : CELL_CHARACTERS / 4;
  const element = isText ? h('bdi', {}, oneLine(value, limit)) : span('blob', blobLiteral(value.slice(0, limit)));
  if (value.length <= limit && !(isText && value.includes('\n'))) return element;
  return span('', element, button(isText ? 'Show' : size(value.length), () => showWhole(column, value), 'small'));
}

/** @param {string} text @param {string} extension */
function save(text, extension) {
  const url = URL.createObjectURL(new Blob([text], {type: 'application/octet-stream'}));
  download(url, `result-${timestamp()}.${extension}`);
  setTimeout(() => URL.revokeObjectURL(url), 60000);
}

/** @param {import('./api.js').Result} result */
export function grid({columns = [], types = [], values = []}) {
  const pageRows = Math.max(1, Math.min(PAGE_ROWS, Math.floor(PAGE_CELLS_MAX / columns.length)));
  const body = h('tbody');
  const position = span('muted');
  const previous = button('Previous', () => turnTo(first - pageRows), 'small');
  const next = button('Next', () => turnTo(first + pageRows), 'small');
  let first = 0;

  /** @param {number} row */
  function turnTo(row) {
    if (row < 0 || (row > 0 && row >= values.length)) return;
    first = row;
    const page = values.slice(first, first + pageRows);
    fill(body, ...page.map(cells => h('tr', {}, ...cells.map((value, i) =>
      h('td', {class: isNumber(value) ? 'number' : ''}, valueElement(columns[i], value))))));
    const range = values.length > pageRows ? `${count(first + 1)}–${count(first + page.length)} of ` : '';
    position.textContent = range + plural(values.length, 'row');
  }

  turnTo(0);
  const head = h('tr', {}, ...columns.map((name, i) =>
    h('th', {class: values.length > 0 && isNumber(values[0][i]) ? 'number' : ''},
      oneLine(name, CELL_CHARACTERS), h('small', {}, oneLine(types[i] || '', CELL_CHARACTERS)))));
  return div('stack',
    h('div', {class: 'scroll', tabindex: '0', role: 'region', 'aria-label': 'Rows'},
      h('table', {class: 'values'}, h('thead', {}, head), body)),
    div('row', position, ...values.length > pageRows ? [previous, next] : [], span('grow'),
      button('Export CSV', () => save(toCsv(columns, values), 'csv'), 'small'),
      button('Export JSON', () => save(toJson(columns, values), 'json'), 'small')));
}
