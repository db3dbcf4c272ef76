// The list of SQL texts that were run, newest first. It is kept in the browser.
import {button, div, fill, h, span} from './dom.js';
import {oneLine} from './format.js';
import {recall, remember} from './storage.js';

const ENTRIES_MAX = 100;
const ENTRY_CHARACTERS_MAX = 20000;

/** @returns {string[]} */
function stored() {
  try {
    return JSON.parse(recall('history')).filter((/** @type {unknown} */ entry) => typeof entry === 'string');
  } catch {
    return [];
  }
}

/** @param {(sql: string) => void} choose */
export function createHistory(choose) {
  const list = div('list scroll');

  /** @param {string[]} entries */
  function show(entries) {
    fill(list, entries.length === 0 && span('muted', 'Statements that you run appear here.'), ...entries.map(sql => {
      const entry = button('', () => choose(sql));
      entry.append(h('code', {class: 'clip'}, oneLine(sql.replace(/\s+/g, ' '))));
      return entry;
    }));
  }

  /** @param {string[]} entries */
  function store(entries) {
    remember('history', JSON.stringify(entries));
    show(entries);
  }

  show(stored());
  return {
    element: h('details', {class: 'card', id: 'history'}, h('summary', {}, 'History'),
      div('stack', list, div('row', button('Clear history', () => store([]), 'small')))),
    /** @param {string} sql */
    add(sql) {
      if (sql.length > ENTRY_CHARACTERS_MAX) return;
      store([sql, ...stored().filter(entry => entry !== sql)].slice(0, ENTRIES_MAX));
    },
  };
}
