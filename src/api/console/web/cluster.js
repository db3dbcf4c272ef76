// The Cluster view: warnings, the state of backups and disks, the members with their lag, and live charts.
import {getJson, may, messageOf, ownId, poll, request, session, urlOf} from './api.js';
import {createChart} from './chart.js';
import {ask, badge, button, card, div, fill, h, notice, span, table, update, updateEach, updateRows} from './dom.js';
import {count, duration, oneLine, rounded, size} from './format.js';
import {consoleOf, findings, monitor, warnings} from './monitor.js';
import {freeDiskSpace, toneOfDisk} from './safety.js';
import {createTransactionsCard} from './transactions.js';

/** @typedef {{id: string, match_index?: number, lag?: number, last_contact_ms?: number}} Progress */

/** @returns {string[]} */
const preferredLeaders = () => (monitor.status.store.settings || {}).preferred_leaders || [];

/**
 * Returns a warning if the preferred leaders would undo a transfer to this node, or else "".
 * @param {string} id
 */
function preferenceAgainst(id) {
  const all = preferredLeaders();
  const better = all.includes(id) ? all.slice(0, all.indexOf(id)) : all;
  if (better.length === 0) return '';
  return ` The cluster prefers node ${better.map(each => oneLine(each)).join(', then ')}, and moves leadership ` +
    'back after 30 seconds or more. For a lasting move, change the setting preferred_leaders.';
}

function facts() {
  const {store, node} = monitor.status;
  const voters = monitor.members.filter(member => member.voter);
  const reachable = voters.filter(member => member.reachable);
  return Object.entries({
    Leader: oneLine(store.leader.node_id) || 'none',
    ...preferredLeaders().length > 0 && {'Preferred leaders': oneLine(preferredLeaders().join(', '))},
    'Voters reachable': voters.length > 0 ? `${reachable.length} of ${voters.length}` : '–',
    'Commit index': count(store.raft.commit_index),
    Database: size(store.sqlite3.db_size),
    Uptime: duration(Math.round((Date.parse(node.current_time) - Date.parse(node.start_time)) / 1000)),
  }).map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value)));
}

/** @param {import('./safety.js').Finding} finding */
function tileOf({name, value, tone, details, warnings: problems}) {
  return h('div', {class: `card tile ${tone}${problems.length > 0 ? ' failing' : ''}`, 'data-tile': name},
    h('dt', {}, name), h('dd', {class: 'dot'}, value), ...details.map(text => h('dd', {class: 'detail'}, text)));
}

/** @returns {import('./main.js').View} */
export function clusterView() {
  const summary = h('dl', {class: 'facts card'});
  const tiles = h('dl', {class: 'tiles'});
  const notices = h('div', {class: 'stack warnings', role: 'status'});
  const failure = h('div', {role: 'alert'});
  const members = h('tbody');
  const transactions = createTransactionsCard();
  const raw = h('pre', {class: 'scroll'});
  const rawDetails = h('details', {class: 'card'}, h('summary', {}, 'Status as JSON'), raw);
  /** @param {number} value */
  const perSecond = value => `${rounded(Math.round(value * 10) / 10)}/s`;
  const charts = [
    createChart(`Requests to node ${ownId()}`, [{key: 'reads', name: 'query', tone: 'good'},
      {key: 'writes', name: 'execute, request', tone: 'second'},
      {key: 'pipelines', name: 'Hrana', tone: 'warn'}], perSecond, 5),
    createChart(`Latency on node ${ownId()}`, [{key: 'p50', name: 'p50', tone: 'good'},
      {key: 'p99', name: 'p99', tone: 'warn'}], duration, 0.001),
    createChart('Commits in the cluster', [{key: 'commits', name: 'log entries', tone: 'second'}], perSecond, 5),
  ];
  /** @type {Progress[]} */
  let progress = [];

  /** @param {string} id */
  async function transferLeadership(id) {
    const question = `Make node ${oneLine(id)} the leader?`;
    if (!await ask(question, `Writes pause briefly during the transfer.${preferenceAgainst(id)}`, 'Transfer')) return;
    fill(failure);
    await request(urlOf('leader', {wait: true}),
      {method: 'POST', headers: {'Content-Type': 'application/json'}, body: JSON.stringify({id})},
    ).catch(error => fill(failure, notice('bad', `The transfer failed: ${messageOf(error)}`)));
  }

  /** @param {import('./monitor.js').Member} member */
  function cellsOf(member) {
    const {id, voter, reachable} = member;
    const leads = id === monitor.status.store.leader.node_id;
    /** @type {Progress} */
    const {lag, last_contact_ms: silence} = progress.find(each => each.id === id) || {id};
    const free = freeDiskSpace(monitor.status, monitor.leader).get(id);
    return [
      span('', h('strong', {}, oneLine(id)), id === session.node_id && span('muted', ' (serves this page)')),
      leads ? badge('good', 'Leader') : badge('plain', voter ? 'Follower' : 'Read replica'),
      reachable ? span('dot good', 'Reachable') : span('dot bad', 'Unreachable'),
      lag === undefined ? '–' : `${count(lag)} ${lag === 1 ? 'entry' : 'entries'}`,
      silence === undefined || leads ? '–' : duration(silence / 1000),
      free === undefined ? '–' : toneOfDisk(free) === 'good' ? size(free) : badge(toneOfDisk(free), size(free)),
      consoleOf(member) && h('a', {href: consoleOf(member)}, oneLine(String(member.api_addr).replace(/^\w+:\/\//, ''))),
      span('muted', oneLine(member.version || '')),
      may('leader-ops') && voter && reachable && !leads && button('Make leader', () => transferLeadership(id), 'small'),
    ];
  }

  function draw() {
    if (!monitor.status) return;
    element.classList.toggle('stale', !monitor.responds);
    update(summary, ...facts());
    update(notices, ...warnings().map(({tone, text}) => notice(tone, text)));
    updateEach(tiles, findings().map(tileOf));
    updateRows(members, new Map(monitor.members.map(member => [member.id, cellsOf(member)])));
    transactions.draw(monitor.leader);
    for (const chart of charts) chart.draw();
  }

  // The JSON stays as it was when it was opened, so that it can be read and copied.
  rawDetails.addEventListener('toggle', () => fill(raw, JSON.stringify(monitor.status, null, 2)));
  const element = div('stack', notices, failure, summary, tiles,
    card('Members',
      table(['Node', 'Role', 'State', 'Lag', 'Last contact', 'Free disk', 'Address', 'Version', ''], members,
        'members')),
    transactions.element,
    div('columns', ...charts.map(chart => chart.element)), rawDetails);
  return {
    element,
    show(signal) {
      monitor.events.addEventListener('change', draw, {signal});
      draw();
      // The banner and the warnings explain a failure: the node is gone, or has no leader.
      poll(1000, signal, async () => {
        progress = await getJson(urlOf('replication', {timeout: '2s'})).then(reply => reply.members, () => []);
        draw();
      });
    },
  };
}
