// Turns a result into the text of a CSV or JSON file.
import {InvalidText} from './values.js';

/** @typedef {import('./api.js').Value} Value */

// A spreadsheet evaluates a cell that starts with one of these characters, even in quotes, and some
// spreadsheets do so after white space or for the full-width forms.
const FORMULA = /^[\t\r\n]|^[\s\x00-\x1f]*[=+\-@＝＋－＠]/;

/**
 * Returns a BLOB, or a text that is not UTF-8, as SQL.
 * @param {number[]} bytes
 */
export function blobLiteral(bytes) {
  const literal = `x'${bytes.map(byte => byte.toString(16).padStart(2, '0')).join('')}'`;
  return bytes instanceof InvalidText ? `CAST(${literal} AS TEXT)` : literal;
}

/** @param {Value} value */
function csvField(value) {
  if (value === null) return '';
  if (Array.isArray(value)) return blobLiteral(value);
  if (typeof value !== 'string') return String(value);
  return `"${FORMULA.test(value) ? "'" : ''}${value.replace(/"/g, '""')}"`;
}

/**
 * Follows RFC 4180. The byte order mark makes Excel read the file as UTF-8.
 * @param {string[]} columns
 * @param {Value[][]} rows
 */
export function toCsv(columns, rows) {
  return '\ufeff' + [columns, ...rows].map(row => row.map(csvField).join(',') + '\r\n').join('');
}

/**
 * Keeps every value exactly. A BLOB is an array of bytes, and a text that is not UTF-8 is {"text": BYTES}.
 * @param {string[]} columns
 * @param {Value[][]} rows
 */
export function toJson(columns, rows) {
  /** @param {Value} value */
  function field(value) {
    if (typeof value !== 'string' && !Array.isArray(value)) return String(value);
    return JSON.stringify(value instanceof InvalidText ? {text: value} : value);
  }
  const lines = rows.map(row => `[${row.map(field).join(',')}]`);
  return `{"columns":${JSON.stringify(columns)},"values":[\n${lines.join(',\n')}\n]}\n`;
}
