// Requests to the node that served the page, and what its user is permitted to do.
import {oneLine} from './format.js';
import {parseJson} from './json.js';
import {OUTCOME_HEADER, outcomeOf} from './outcome.js';
import {effectOf} from './sql.js';
import {InvalidText, decodeValue} from './values.js';

/** @typedef {null | boolean | number | string | number[] | import('./json.js').ExactNumber} Value */
/**
 * @typedef {object} Result The result of one statement.
 * @property {string[]} [columns]
 * @property {string[]} [types]
 * @property {Value[][]} [values]
 * @property {number} [rows_affected]
 * @property {Value} [last_insert_id]
 * @property {string} [error]
 */
/** @typedef {import('./outcome.js').Outcome} Outcome */
/**
 * @typedef {object} Results
 * @property {Result[]} results
 * @property {string} [error] The failure of the whole request.
 * @property {Outcome} [outcome] Is set together with `error`.
 * @property {Value} [time]
 * @property {boolean} truncated
 */
/** @typedef {'status' | 'query' | 'execute' | 'backup' | 'load' | 'leader-ops'} Permission */

/** The page stops reading a response of SQL statements at this size. */
export const RESULT_BYTES_MAX = 16 << 20;
const POLL_TIMEOUT_MS = 5000;

export const session = {
  node_id: '',
  auth: false,
  user: '',
  /** @type {Partial<Record<Permission, boolean>>} */
  permissions: {},
};
/** The ID of the node that served the page. Behind a load balancer, the address does not tell it. */
export const ownId = () => oneLine(session.node_id);
/** Dispatches "refused" for each 401, after which the permissions may be out of date. */
export const sessionEvents = new EventTarget();

/** @param {Permission} permission */
export const may = permission => session.permissions[permission] === true;

export class RequestError extends Error {
  /**
   * @param {number} status 0 if no complete response arrived.
   * @param {string} body
   * @param {string | null} outcomeHeader
   */
  constructor(status, body = '', outcomeHeader = null) {
    if (status === 0) super('The node did not respond.');
    else if (status === 401) super(body.trim() || 'The node refused the password, or the user lacks the permission.');
    else super(`${body.trim().slice(0, 2000) || 'The request failed'} (HTTP ${status})`);
    this.status = status;
    this.outcome = outcomeOf(status, outcomeHeader, body);
  }
}

/**
 * Any other error, such as a response that cannot be parsed, leaves the outcome unknown.
 * @param {unknown} error
 * @returns {Outcome}
 */
export const outcomeOfError = error => error instanceof RequestError ? error.outcome : 'unknown';

/** @param {unknown} error */
export const messageOf = error => error instanceof Error ? error.message : String(error);

/**
 * Resolves `path` against the folder above /console/, which may be a prefix of a reverse proxy.
 * The base leaves out credentials, because fetch() refuses a URL that has them.
 * @param {string} path
 * @param {Record<string, string | boolean>} parameters Those that are false or empty are left out.
 */
export function urlOf(path, parameters = {}) {
  const url = new URL(`../${path}`, location.origin + location.pathname);
  for (const [name, value] of Object.entries(parameters)) {
    if (value) url.searchParams.set(name, value === true ? '' : value);
  }
  return url.href;
}

/**
 * Like fetch(), but throws a RequestError unless the status is 2xx.
 * @param {string} url
 * @param {RequestInit} options
 */
export async function request(url, options = {}) {
  const response = await fetch(url, {cache: 'no-store', ...options}).catch(() => {
    throw new RequestError(0);
  });
  if (response.ok) return response;
  if (response.status === 401 && !url.startsWith(urlOf('console/'))) sessionEvents.dispatchEvent(new Event('refused'));
  throw new RequestError(response.status, await response.text().catch(() => ''), response.headers.get(OUTCOME_HEADER));
}

/**
 * Gets a short response, and gives up on a node that hangs.
 * @param {string} url
 */
export async function getText(url) {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), POLL_TIMEOUT_MS);
  try {
    return await (await request(url, {signal: timeout.signal})).text();
  } catch (error) {
    throw error instanceof RequestError ? error : new RequestError(0);
  } finally {
    clearTimeout(timer);
  }
}

/** @param {string} url */
export const getJson = async url => JSON.parse(await getText(url));

/**
 * Yields the body of `response` piece by piece.
 * @param {Response} response
 */
export async function* piecesOf(response) {
  if (!response.body) return;
  const reader = response.body.getReader();
  try {
    for (;;) {
      const {value} = await reader.read().catch(() => {
        throw new RequestError(0);
      });
      if (!value) return;
      yield value;
    }
  } finally {
    reader.cancel().catch(() => null);
  }
}

/**
 * Runs statements. SQL errors are part of the returned value, because they come with status 200.
 * @param {'query' | 'execute' | 'request'} endpoint
 * @param {string[]} statements
 * @param {Record<string, string | boolean>} parameters
 * @param {AbortSignal} [signal]
 * @returns {Promise<Results>}
 */
export async function runSql(endpoint, statements, parameters = {}, signal) {
  // A write gets a commit of its own, so that it can be undone without the writes of others.
  const headers = new Headers({'Content-Type': 'application/json', 'X-Lockstep-Options': 'own-commit, stored-values'});
  // A browser repeats a POST by itself if a reused connection breaks. The key makes that harmless.
  // Reads get no key, because a request with a key goes through the log whatever its read level.
  if (endpoint !== 'query' && statements.some(statement => effectOf(statement) === 'write')) {
    headers.set('Idempotency-Key', crypto.getRandomValues(new Uint32Array(4)).join('-'));
  }
  const response = await request(urlOf(`db/${endpoint}`, {...parameters, blob_array: true, timings: true}),
    {method: 'POST', headers, body: JSON.stringify(statements), signal});
  const decoder = new TextDecoder();
  let text = '';
  let bytes = 0;
  for await (const piece of piecesOf(response)) {
    text += decoder.decode(piece, {stream: true});
    bytes += piece.length;
    if (bytes > RESULT_BYTES_MAX) break;
  }
  const truncated = bytes > RESULT_BYTES_MAX;
  /** @type {Results} */
  const parsed = {results: [], ...parseJson(text, truncated), truncated};
  if (parsed.error) parsed.outcome = outcomeOf(response.status, response.headers.get(OUTCOME_HEADER), parsed.error);
  if (truncated) {
    // The last row, or the last result if it has no rows yet, may be incomplete.
    const last = parsed.results[parsed.results.length - 1];
    (last && last.values ? last.values : parsed.results).pop();
  }
  for (const result of parsed.results) {
    if (result.values) result.values = result.values.map(row => row.map(decodeValue));
  }
  return parsed;
}

/**
 * Runs the console's own queries and returns the rows of each. Throws on any error.
 * @param {string[]} statements
 * @param {Record<string, string | boolean>} parameters
 * @param {AbortSignal} [signal]
 */
export async function rowsOf(statements, parameters = {}, signal) {
  const {results, error, truncated} = await runSql('query', statements, parameters, signal);
  const failure = error || results.map(result => result.error).find(Boolean);
  if (failure || truncated) throw new Error(failure || 'The result is too large to show.');
  /** @param {Value} value */
  const readable = value => value instanceof InvalidText ? new TextDecoder().decode(Uint8Array.from(value)) : value;
  return results.map(result => (result.values || []).map(row => row.map(readable)));
}

/**
 * Resolves after `ms`.
 * @param {number} ms
 */
export const sleep = ms => new Promise(resolve => setTimeout(resolve, ms));

/**
 * Runs `step` with pauses of `ms` until `signal` aborts. A hidden tab sends no requests.
 * @param {number} ms
 * @param {AbortSignal} signal
 * @param {() => Promise<unknown>} step
 */
export async function poll(ms, signal, step) {
  while (!signal.aborted) {
    if (!document.hidden) await step();
    await sleep(ms);
  }
}
