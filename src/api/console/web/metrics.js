// Computes rates and latency percentiles from two readings of GET /metrics.

/**
 * @typedef {object} Reading
 * @property {number} at Milliseconds on the page's clock.
 * @property {Map<string, number>} values By name with labels, as in the text.
 */
/**
 * @typedef {object} Sample The averages between two readings. NaN stands for no value.
 * @property {number} at
 * @property {number} reads
 * @property {number} writes
 * @property {number} pipelines
 * @property {number} commits
 * @property {number} p50
 * @property {number} p99
 */

const READS = ['/db/query'];
const WRITES = ['/db/execute', '/db/request'];
/** Hrana, the protocol of Lockstep's own clients and of libSQL's drivers. */
const PIPELINES = [
  'POST /', '/v1/execute', '/v1/batch', '/v2/pipeline', '/v3/pipeline', '/v3/cursor',
];
const ENDPOINTS = [...READS, ...WRITES, ...PIPELINES];
const BUCKET = /^lockstep_http_request_seconds_bucket\{endpoint="(.*)",le="(.*)"\}$/;

/** @param {string} text @returns {Reading} */
export function parseMetrics(text) {
  const values = new Map();
  for (const line of text.split('\n')) {
    const space = line.lastIndexOf(' ');
    if (space > 0 && line[0] !== '#') values.set(line.slice(0, space), Number(line.slice(space + 1)));
  }
  return {at: performance.now(), values};
}

/**
 * Interpolates within a bucket, like Prometheus's histogram_quantile().
 * @param {[number, number][]} buckets Upper bounds in ascending order, with cumulative counts.
 * @param {number} fraction
 */
export function quantile(buckets, fraction) {
  const rank = buckets.length > 0 ? fraction * buckets[buckets.length - 1][1] : 0;
  let [lower, below] = [0, 0];
  for (const [upper, total] of rank > 0 ? buckets : []) {
    if (total >= rank) return upper === Infinity ? lower : lower + (upper - lower) * (rank - below) / (total - below);
    [lower, below] = [upper, total];
  }
  return NaN;
}

/** @param {Reading} before @param {Reading} after @returns {Sample} */
export function sampleBetween(before, after) {
  /**
   * A counter that went down was reset by a restart.
   * @param {string} name
   */
  const increase = name => Math.max(0, (after.values.get(name) || 0) - (before.values.get(name) || 0));
  const seconds = (after.at - before.at) / 1000;
  /** @param {string[]} endpoints */
  const rate = endpoints => endpoints.reduce(
    (sum, endpoint) => sum + increase(`lockstep_http_request_seconds_count{endpoint="${endpoint}"}`), 0) / seconds;
  /** @type {Map<number, number>} */
  const counts = new Map();
  for (const name of after.values.keys()) {
    const [, endpoint, limit] = BUCKET.exec(name) || [];
    if (!ENDPOINTS.includes(endpoint)) continue;
    const bound = limit === '+Inf' ? Infinity : Number(limit);
    counts.set(bound, (counts.get(bound) || 0) + increase(name));
  }
  const buckets = [...counts].sort(([one], [other]) => one - other);
  return {
    at: after.at, reads: rate(READS), writes: rate(WRITES), pipelines: rate(PIPELINES),
    commits: increase('lockstep_raft_commit_index') / seconds,
    p50: quantile(buckets, 0.5), p99: quantile(buckets, 0.99),
  };
}
