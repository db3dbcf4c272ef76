// Formats numbers, sizes, durations and untrusted text for display.

/** @param {number} value */
export const count = value => value.toLocaleString('en-US');

/** @param {number} value @param {string} noun */
export const plural = (value, noun) => `${count(value)} ${noun}${value === 1 ? '' : 's'}`;

/**
 * Rounds to three significant digits.
 * @param {number} value
 */
export const rounded = value => count(Number(value.toPrecision(3)));

/** @param {number} bytes */
export function size(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  return `${rounded(bytes / 1024 ** power)} ${units[power]}`;
}

/** @param {number} seconds */
export function duration(seconds) {
  if (seconds < 1) return `${rounded(seconds * 1000)} ms`;
  if (seconds < 60) return `${rounded(seconds)} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} days`;
}

/**
 * Formats a time span in whole seconds or coarser units.
 * @param {number} ms
 */
export const age = ms => ms < 1000 ? '0 s' : duration(Math.floor(ms / 1000));

/** @type {Record<string, number>} */
const SECONDS_OF_UNIT = {h: 3600, m: 60, s: 1, ms: 1e-3, 'µs': 1e-6, ns: 1e-9};

/**
 * Returns the seconds of a duration as the node prints it, such as "1m2.5s". Without one it returns 0.
 * @param {string} [text]
 */
export const parseDuration = (text = '') => [...text.matchAll(/([\d.]+)(ms|µs|ns|h|m|s)/g)]
  .reduce((sum, [, number, unit]) => sum + Number(number) * SECONDS_OF_UNIT[unit], 0);

/**
 * Formats a time so that `lockstep restore --to-time` accepts it, such as 2026-01-31T23:59:59Z.
 * @param {number} ms
 */
export const utcTime = ms => `${new Date(ms).toISOString().slice(0, 19)}Z`;

/** Returns the current UTC time in a form for file names, such as 20260131-235959. */
export const timestamp = () => new Date().toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-');

/**
 * Spells out the characters that would hide or reorder text: control characters other than tab
 * and line feed, and the marks for bidirectional text.
 * @param {string} text
 */
export function visible(text) {
  return text.replace(/[^\t\n\x20-\x7e\xa0-\uffff]|[\u200e\u200f\u202a-\u202e\u2066-\u2069]/g,
    character => character === '\r' ? '␍' : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/**
 * Returns at most `limit` characters of `text`, on one line.
 * @param {string} text
 */
export function oneLine(text, limit = 200) {
  return visible(text.slice(0, limit)).replace(/\n/g, '↵') + (text.length > limit ? '…' : '');
}
