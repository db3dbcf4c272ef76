// Tells whether a request that failed as a whole has had an effect. No other file of the console
// searches the text of an error.

/** @typedef {'none' | 'unknown' | 'executed'} Outcome */

export const OUTCOME_HEADER = 'X-Lockstep-Outcome';

/**
 * For a response without the header, which comes from an older leader or a proxy. A row has the
 * beginning of the text, a part of it, and the outcome. The first row that matches decides.
 * tests/e2e/clients/outcome_texts_test compares it with the server's table.
 * @type {[string, string, Outcome][]}
 */
const TEXTS = [
  ['transaction left open by the request', '', 'executed'],
  ['the request was executed', '', 'executed'],
  ['this request was carried out before', '', 'executed'],
  ['statement ', ' of the request failed (', 'executed'],
  ['', 'may or may not', 'unknown'],
  ['the write was cancelled by an operator', '', 'none'],
  ['execute timeout', '', 'none'],
  ['disk is full', '', 'none'],
  ['database or disk is full', '', 'none'],
  ['server busy', '', 'none'],
  ['cannot load the file: ', '', 'none'],
  ['disallowed pragma', '', 'none'],
  ['FOREIGN KEY constraint failed', '', 'none'],
];

/**
 * @param {number} status 0 if no complete response arrived.
 * @param {string | null} header
 * @param {string} text The body, or with status 200 its `error`.
 * @returns {Outcome}
 */
export function outcomeOf(status, header, text) {
  if (header) return header === 'none' || header === 'executed' ? header : 'unknown';
  if ((status >= 300 && status < 500 && status !== 408) || status === 501) return 'none';
  if (status !== 200 && status !== 503) return 'unknown';
  const row = TEXTS.find(([start, part]) => text.startsWith(start) && text.includes(part));
  return row ? row[2] : 'unknown';
}

/** What follows the error of a write. */
export const ADVICE = {
  none: '',
  unknown: 'A write may or may not have taken effect, so check before you run it again.',
  executed: 'All or part of the request is committed, so check before you run it again.',
};
