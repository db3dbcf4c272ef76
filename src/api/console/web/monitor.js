// Watches the node that served the page, whichever view is open: its status, whether it responds,
// and the samples for the charts. Through that node it also watches the leader.
import {RequestError, getJson, getText, may, messageOf, ownId, poll, urlOf} from './api.js';
import {parseMetrics, sampleBetween} from './metrics.js';
import {judgeMembers, judgeSafety, naming, spareVoters} from './safety.js';
import {judgeWriter} from './writer.js';

/** @typedef {{id: string, api_addr?: string, version?: string, voter: boolean, reachable: boolean}} Member */

export const CHART_SPAN_MS = 120000;

export const monitor = {
  /**
   * The last GET /status, or null.
   * @type {any}
   */
  status: null,
  /**
   * The leader's last status, or null if that is unknown.
   * @type {any}
   */
  leader: null,
  /** Why the leader's status is unknown. It is empty before the first response. */
  leaderError: '',
  /**
   * What runs on the leader, or null if that is unknown.
   * @type {import('./running.js').Statement[] | null}
   */
  statements: null,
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
  const status = await getJson(urlOf('status'));
  // A node that is starting or under repair has almost nothing to report, and refuses the next request.
  if (status.store.open) monitor.status = status;
  const reading = parseMetrics(await getText(urlOf('metrics')));
  if (monitor.reading) monitor.samples.push(sampleBetween(monitor.reading, reading));
  monitor.samples = monitor.samples.filter(({at}) => at > reading.at - CHART_SPAN_MS);
  monitor.reading = reading;
}

async function readLeader() {
  try {
    const status = await getJson(urlOf('status', {leader: true, timeout: '2s'}));
    if (!status.store.open) throw new Error(`Node ${ownId()} has not opened its data directory.`);
    monitor.statements = !may('query') ? null :
      await getJson(urlOf('statements', {timeout: '2s'})).then(reply => reply.statements, () => null);
    monitor.leader = status;
    monitor.leaderError = '';
  } catch (error) {
    monitor.leader = monitor.statements = null;
    monitor.leaderError = messageOf(error);
  }
}

/** Returns the state of the backups, the disks and the writer, or nothing before the first responses. */
export function findings() {
  const {status, leader, leaderError, statements} = monitor;
  if (!status || !(leader || leaderError)) return [];
  return [...judgeSafety(status, leader), judgeWriter(leader, statements)];
}

/**
 * Returns all that needs attention in the cluster and on this node, the most severe first.
 * @returns {{tone: import('./dom.js').Tone, text: string}[]}
 */
export function warnings() {
  if (!monitor.status) return [];
  const {out_of_service: refusal, waits_for: wait, identity_warning: duplicate, settings} = monitor.status.store;
  const members = monitor.responds ? monitor.members : [];
  // The lack of a majority also explains why the node waits, and why no leader answers.
  const lacksQuorum = members.length > 0 && spareVoters(members) < 0;
  const all = [
    {tone: 'bad', text: refusal && naming(ownId(), refusal)},
    {tone: 'bad', text: duplicate && naming(ownId(), duplicate)},
    ...judgeMembers(members, ownId()),
    {tone: 'warn', text: !refusal && !lacksQuorum && wait && `Node ${ownId()} is waiting for ${wait}.`},
    {tone: 'warn', text: settings && settings.differs && naming(ownId(), settings.differs)},
    {tone: 'warn', text: monitor.responds && !lacksQuorum && monitor.leaderError &&
      `The leader's status is unknown, so a failing backup would not show here: ${monitor.leaderError}`},
    ...findings().flatMap(finding => finding.warnings.map(text => ({tone: finding.tone, text}))),
  ];
  return /** @type {const} */ (['bad', 'warn']).flatMap(
    tone => all.filter(each => each.text && each.tone === tone).map(({text}) => ({tone, text})));
}

/** Probes the members. The result is kept, so that the page can link to them when this node is gone. */
async function readMembers() {
  monitor.members = (await getJson(urlOf('nodes', {ver: '2', nonvoters: true}))).nodes;
}

/**
 * Returns the address of a member's console, or "" if it has no HTTP address.
 * @param {Member} member
 */
export const consoleOf = ({api_addr: address = ''}) => /^https?:\/\//.test(address) ? `${address}/console/` : '';

/** @param {AbortSignal} signal */
export function startMonitor(signal) {
  const announce = () => {
    monitor.events.dispatchEvent(new Event('change'));
  };
  if (may('status')) {
    // The banner explains a failure of this request: the node is gone.
    poll(1000, signal, () => readMembers().then(announce, announce));
    poll(1000, signal, () => readLeader().then(announce));
  } else {
    monitor.status = null;
  }
  poll(1000, signal, async () => {
    try {
      await readNode();
      monitor.responds = true;
    } catch (error) {
      monitor.reading = null;
      monitor.responds = error instanceof RequestError && error.status > 0 && error.status < 500;
    }
    announce();
  });
}
