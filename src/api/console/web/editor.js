// The SQL editor: a plain text area, so that undo, input methods and screen readers work, with
// syntax colours drawn behind it.
import {div, fill, h, span} from './dom.js';
import {tokens} from './sql.js';

/** Longer text gets no colours, which would slow down typing. */
const COLOURED_CHARACTERS_MAX = 20000;

/** @param {string} sql */
export function coloured(sql) {
  if (sql.length > COLOURED_CHARACTERS_MAX) return [sql];
  return [...tokens(sql)].map(({kind, text}) =>
    kind === 'space' || kind === 'other' ? text : span(`sql-${kind}`, text));
}

export function createEditor() {
  const area = h('textarea', {
    'aria-label': 'SQL', placeholder: 'SELECT * FROM sqlite_schema;', spellcheck: 'false', autocapitalize: 'off',
    autocomplete: 'off', 'data-first-focus': '',
  });
  const colours = h('pre', {'aria-hidden': 'true'});
  const element = div('editor', colours, area);

  function repaint() {
    const isLong = area.value.length > COLOURED_CHARACTERS_MAX;
    element.classList.toggle('uncoloured', isLong);
    // Unlike a text area, <pre> gives an empty last line no height.
    fill(colours, ...isLong ? [] : coloured(area.value), '\n');
    colours.scrollTop = area.scrollTop;
  }

  area.addEventListener('input', repaint);
  area.addEventListener('scroll', () => colours.scrollTo(0, area.scrollTop));
  return {
    element,
    /** Returns the selected text, or all text if none is selected. */
    chosenText: () => area.value.slice(area.selectionStart, area.selectionEnd) || area.value,
    /** @param {string} sql */
    setText(sql) {
      area.value = sql;
      repaint();
      area.focus();
    },
  };
}
