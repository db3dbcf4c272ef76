// Splits SQL text into tokens and statements, and quotes names and strings.

/** @typedef {{kind: 'space' | 'comment' | 'string' | 'number' | 'keyword' | 'other', text: string}} Token */

const KEYWORDS = new Set(`abort add after all alter analyze and as asc autoincrement before begin between by cascade
  case cast check collate column commit conflict constraint create cross default delete desc distinct do drop each else
  end escape except exists explain filter for foreign from full glob group having if ignore in index inner insert
  instead intersect into is join key left like limit match natural not nothing null of offset on or order outer over
  partition plan pragma primary query recursive references reindex release rename replace returning right rollback row
  savepoint select set strict table temp temporary then to transaction trigger union unique update using vacuum values
  view virtual when where window with without`.split(/\s+/));

// An unclosed comment, string or name extends to the end of the text, as it does for SQLite.
const TOKEN = new RegExp([
  /([ \t\n\f\r\ufeff]+)/, /(--[^\n]*|\/\*[^]*?(?:\*\/|$))/, /('[^']*'?)/, /(\d[\w.]*)/,
  /"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|[\w$\x80-\uffff]+|[^]/,
].map(part => part.source).join('|'), 'g');

/** @param {string} sql @returns {Generator<Token>} */
export function* tokens(sql) {
  for (const [text, space, comment, string, number] of sql.matchAll(TOKEN)) {
    if (space) yield {kind: 'space', text};
    else if (comment) yield {kind: 'comment', text};
    else if (string) yield {kind: 'string', text};
    else if (number) yield {kind: 'number', text};
    else yield {kind: KEYWORDS.has(text.toLowerCase()) ? 'keyword' : 'other', text};
  }
}

/**
 * Returns the statements of `sql` without their semicolons and leading comments. As in
 * sqlite3_complete(), the body of a trigger ends only at "; END ;".
 * @param {string} sql
 */
export function splitStatements(sql) {
  const statements = [];
  let text = '';
  /** @type {string[]} */
  let words = [];
  for (const token of tokens(sql)) {
    if (token.kind === 'space' || token.kind === 'comment') {
      if (text) text += token.text;
    } else if (token.text === ';' && !isInTrigger(words)) {
      if (text) statements.push(text.trimEnd());
      text = '';
      words = [];
    } else {
      text += token.text;
      words.push(token.text.toLowerCase());
    }
  }
  return text ? [...statements, text.trimEnd()] : statements;
}

/** @param {string[]} words The tokens of a statement so far, in lower case. */
function isInTrigger(words) {
  return /^(explain (query plan )?)?create (temp |temporary )?trigger /.test(words.slice(0, 7).join(' ')) &&
    words.slice(-2).join(' ') !== '; end';
}

/**
 * Tells a statement that only reads from one that changes the database. PRAGMA and EXPLAIN are
 * "other": the server decides how to run them, and running them twice does no harm.
 * @param {string} statement
 * @returns {'read' | 'write' | 'other'}
 */
export function effectOf(statement) {
  const words = [];
  for (const {kind, text} of tokens(statement)) {
    if (kind !== 'space' && kind !== 'comment') words.push(text.toLowerCase());
    if (words.length > 0 && words[0] !== 'with') break;
  }
  if (words[0] === 'pragma' || words[0] === 'explain') return 'other';
  // INSERT and REPLACE are found by their INTO, because replace() is also a function.
  const changes = words.some(word => word === 'into' || word === 'update' || word === 'delete');
  return ['select', 'values', 'with'].includes(words[0]) && !changes ? 'read' : 'write';
}

/**
 * Whether SQLite counts the rows that the statement changes. After any other statement, the count
 * is left over from an earlier write.
 * @param {string} statement One of splitStatements().
 */
export const countsRows = statement => /^(insert|replace|update|delete|with)\b/i.test(statement);

/** @param {string} name */
export const quoteName = name => `"${name.replace(/"/g, '""')}"`;

/**
 * Used instead of parameters, because the API takes the string x'00' for a BLOB.
 * @param {string} text
 */
export const quoteText = text => `'${text.replace(/'/g, "''")}'`;
