// Watches the node that served the page, whichever view is open: its status, whether it responds,
// and the samples for the charts.
import {RequestError, getJson, getText, may, poll, urlOf} from './api.js';
import {parseMetrics, sampleBetween} from './metrics.js';

/** @typedef {{id: string, api_addr?: string, version?: string, voter: boolean, reachable: boolean}} Member */

export const CHART_SPAN_MS = 120000;

export const monitor = {
  /**
   * The last GET /status, or null.
   * @type {any}
   */
  status: null,
  /**
   * The last GET /metrics, or null if that failed.
   * @type {import('./metrics.js').Reading | null}
   */
  reading: null,
  /** @type {import('./metrics.js').Sample[]} */
  samples: [],
  /** @type {Member[]} */
  members: [],
  responds: true,
  /** Dispatches "change" after each round. */
  events: new EventTarget(),
};

async function readNode() {
  if (!may('status')) {
    await getText(urlOf('readyz', {noleader: true}));
    return;
  }
  monitor.status = await getJson(urlOf('status'));
  const reading = parseMetrics(await getText(urlOf('metrics')));
  if (monitor.reading) monitor.samples.push(sampleBetween(monitor.reading, reading));
  monitor.samples = monitor.samples.filter(({at}) => at > reading.at - CHART_SPAN_MS);
  monitor.reading = reading;
}

/** Probes the members. The result is kept, so that the page can link to them when this node is gone. */
export async function readMembers() {
  monitor.members = (await getJson(urlOf('nodes', {ver: '2', nonvoters: true}))).nodes;
}

/**
 * Returns the address of a member's console, or "" if it has no HTTP address.
 * @param {Member} member
 */
export const consoleOf = ({api_addr: address = ''}) => /^https?:\/\//.test(address) ? `${address}/console/` : '';

/** @param {AbortSignal} signal */
export function startMonitor(signal) {
  // The Cluster view reports a failure of this request when it repeats it.
  if (may('status')) readMembers().catch(() => null);
  poll(1000, signal, async () => {
    try {
      await readNode();
      monitor.responds = true;
    } catch (error) {
      monitor.reading = null;
      monitor.responds = error instanceof RequestError && error.status > 0 && error.status < 500;
    }
    monitor.events.dispatchEvent(new Event('change'));
  });
}
