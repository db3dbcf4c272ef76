// Judges whether the data is safe: the members, the automatic backup, the archive, the webhook and the disks.
// The limits are those of docs/alerts.yml. The leader may run an older release, whose status lacks
// some keys, and all ages are measured on the leader's clock.
import {age, duration, oneLine, parseDuration, plural, size, utcTime} from './format.js';

/**
 * @typedef {object} Finding
 * @property {string} name
 * @property {string} value
 * @property {import('./dom.js').Tone} tone
 * @property {string[]} details
 * @property {string[]} warnings Each says what is wrong and what to do.
 */
/** @typedef {Omit<Finding, 'name'>} Verdict */

const LAG_SECONDS_MAX = 120;
const DISK_LOW_BYTES = 512 << 20;
/** With less, a node keeps the database from growing (kKeptBackMax in node/health/room.cc). */
const DISK_FULL_BYTES = 192 << 20;

/**
 * @param {string} value
 * @param {(string | false | undefined)[]} details
 * @param {{bad?: (string | false)[], warn?: (string | false)[]}} problems
 * @returns {Verdict}
 */
function verdict(value, details, {bad = [], warn = []} = {}) {
  const tone = bad.some(Boolean) ? 'bad' : warn.some(Boolean) ? 'warn' : 'good';
  /** @param {(string | false | undefined)[]} texts */
  const present = texts => /** @type {string[]} */ (texts.filter(Boolean));
  return {value, tone, details: present(details), warnings: present([...bad, ...warn])};
}

/** @param {string} value @param {string} detail @returns {Verdict} */
const neutral = (value, detail) => ({value, tone: 'plain', details: [detail], warnings: []});
/** @param {string} message */
const sentence = message => oneLine(message, 600).replace(/\.?$/, '.');
/**
 * Puts a node's name into a message in which it speaks of itself.
 * @param {string} id @param {string} message
 */
export const naming = (id, message) =>
  message.replace(/\b[Tt]his node\b/g, found => `${found[0] === 'T' ? 'Node' : 'node'} ${oneLine(id)}`);
/** @param {any} service @returns {string[]} */
const missingKeys = service => service && service.encryption && service.encryption.missing_keys || [];
/** @param {number} lag */
const behind = lag => lag > 0 ? `${duration(lag)} behind` : 'Up to date';

/** @param {any} backups @param {number} now @returns {Verdict} */
function judgeBackup(backups, now) {
  const {overdue, last_error: error, warning} = backups;
  // The year 1 means that this process has uploaded nothing.
  const made = [backups.last_backup_time, backups.last_upload_time].map(Date.parse).find(time => time > 0);
  const covered = Date.parse(backups.up_to_date_at);
  const interval = parseDuration(backups.upload_interval);
  const missing = covered ? `Commits after ${utcTime(covered)} may be in no backup.` : 'Commits may be in no backup.';
  const cause = error ? `The last attempt failed: ${sentence(error)}` : 'Read the leader\'s log.';
  const result = verdict(made ? `${age(now - made)} ago` : 'None known', [
    covered > 0 && (now - covered < 1000 ? 'Has every commit' : `Has the commits up to ${age(now - covered)} ago`),
    `Every ${duration(interval)} if the data has changed`,
  ], {
    bad: [overdue && `The automatic backup is overdue. ${missing} ${cause}`],
    warn: [!overdue && error && `The last automatic backup failed: ${sentence(error)}`,
      warning && `Automatic backup: ${sentence(warning)}`],
  });
  return made || result.warnings.length > 0 ? result : {...result, tone: 'plain'};
}

/** @param {any} archive */
function judgeArchiveLag({active, lag: lagText, error, warning}) {
  const lag = parseDuration(lagText);
  const isLate = lag > LAG_SECONDS_MAX;
  const cause = error ? `The last request failed: ${sentence(error)}` : 'Its target is too slow.';
  if (!active && !error) return neutral('Starting', 'The leader has not begun to archive');
  return verdict(error && !(lag > 0) ? 'Failing' : behind(lag), [], {
    bad: [isLate && `The archive is ${behind(lag)}, so newer commits cannot be restored. ${cause}`],
    warn: [!isLate && error && `The archive is failing: ${sentence(error)}`,
      warning && `Archive: ${sentence(warning)}`],
  });
}

/** @param {any} archive */
function judgeArchive(archive) {
  const result = judgeArchiveLag(archive);
  return {...result, details: [...result.details, oneLine(archive.target || '')]};
}

/** @param {any} archive @param {number} now @returns {Verdict} */
function judgeRange(archive, now) {
  // The archive's own warning says what to do.
  const missing = oneLine(missingKeys(archive).join(', '));
  if (missing) return {...verdict('Key missing', [`Needs the key ${missing}`]), tone: 'bad'};
  const [from, until] = [archive.restorable_from, archive.restorable_until].map(Date.parse);
  // The range has no gap, so once it is as long as the retention period, all gaps have expired.
  const gaps = archive.gaps > 0 && !(now - from > 1000 * parseDuration(archive.retention)) &&
    `The archive has had ${plural(archive.gaps, 'gap')}. "lockstep restore --list" shows what can be restored.`;
  if (from && until) {
    // The last commit of an idle cluster may be old.
    const end = archive.lag === '0s' ? now : until;
    const firstWholeSecond = Math.ceil(from / 1000) * 1000;
    return verdict(age(end - from),
      [`From ${utcTime(firstWholeSecond)}`, `to ${end === now ? 'now' : utcTime(end)}`], {warn: [gaps]});
  }
  if (archive.last_base && gaps) return verdict('Unknown', [], {warn: [gaps]});
  if (archive.last_base) return neutral('Unknown', 'Run "lockstep restore --list"');
  const isStuck = archive.error || parseDuration(archive.lag) > LAG_SECONDS_MAX;
  if (!isStuck) return neutral('Not yet', 'The leader has found no complete base yet');
  return {...verdict('None known', ['The leader has found no complete base']), tone: 'bad'};
}

/** @param {any} cdc */
function judgeWebhook({lag: lagText, last_error: error, fifo, sink, dropped_commits: dropped}) {
  const lag = parseDuration(lagText);
  const isLate = lag > LAG_SECONDS_MAX;
  const cause = error ? `The last attempt failed: ${sentence(error)}` : 'Its receiver is too slow.';
  return verdict(lagText ? behind(lag) : fifo.has_next ? 'Behind' : 'Up to date',
    [oneLine(sink), dropped > 0 && `${plural(dropped, 'commit')} dropped in total`], {
      bad: [isLate && `The webhook is ${behind(lag)}. Changes are dropped once the change log is full. ${cause}`],
      warn: [!isLate && error && `The webhook is failing: ${sentence(error)}`],
    });
}

/** @param {number} bytes @returns {import('./dom.js').Tone} */
export const toneOfDisk = bytes => bytes < DISK_FULL_BYTES ? 'bad' : bytes < DISK_LOW_BYTES ? 'warn' : 'good';

/**
 * Returns the free bytes of each member. Every node hears them from all members that it reaches.
 * @param {any} own
 * @param {any} leader
 * @returns {Map<string, number>}
 */
export function freeDiskSpace(own, leader) {
  /** @type {{id: string, free_bytes: number}[]} */
  const disks = [...(leader && leader.store.disks || []), ...own.store.disks];
  return new Map(disks.map(disk => [disk.id, disk.free_bytes]));
}

/** @param {any} own @param {any} leader */
function judgeDisks(own, leader) {
  const disks = [...freeDiskSpace(own, leader)].sort(([, one], [, other]) => one - other);
  const stores = new Map([own, leader].filter(Boolean).map(({store}) => [store.node_id, store]));
  const full = new Set([...stores.keys()].filter(id => stores.get(id).disk_full));
  /** @param {string} id @param {string} key */
  const warning = (id, key) => stores.get(id)[key] && `Node ${oneLine(id)}: ${sentence(stores.get(id)[key])}`;
  /** @param {import('./dom.js').Tone} tone */
  const shortOfSpace = tone => disks.filter(([id, bytes]) => !full.has(id) && toneOfDisk(bytes) === tone).map(
    ([id, bytes]) => `Node ${oneLine(id)} has only ${size(bytes)} of disk space left. Free some or grow the volume.`);
  if (disks.length + full.size === 0) return neutral('Unknown', 'The file system reports no size');
  const [least, bytes] = full.size > 0 ? [[...full][0], 0] : disks[0];
  const rank = disks.length > 1 ? `, the least of ${disks.length} nodes` : '';
  return verdict(full.size > 0 ? 'Full' : size(bytes), [`On node ${oneLine(least)}${rank}`], {
    bad: [...full].map(id => warning(id, 'disk_full_warning') ||
      `The disk of node ${oneLine(id)} is full, so it refuses writes.`).concat(shortOfSpace('bad')),
    warn: [...shortOfSpace('warn'), ...[...stores.keys()].map(id => warning(id, 'disk_capacity_warning'))],
  });
}

/**
 * Returns how many more voters may fail. It is negative without a majority.
 * @param {{voter: boolean, reachable: boolean}[]} members
 */
export function spareVoters(members) {
  const voters = members.filter(member => member.voter);
  return voters.filter(member => member.reachable).length - (Math.floor(voters.length / 2) + 1);
}

/**
 * Returns a warning for the voters that this node cannot reach, and one for such read replicas.
 * @param {{id: string, voter: boolean, reachable: boolean}[]} members
 * @param {string} ownId
 * @returns {{tone: import('./dom.js').Tone, text: string}[]}
 */
export function judgeMembers(members, ownId) {
  const lostVoters = members.filter(member => member.voter && !member.reachable);
  const lostReplicas = members.filter(member => !member.voter && !member.reachable);
  /** @param {string} noun @param {{id: string}[]} lost */
  const unreachable = (noun, lost) => `${noun}${lost.length > 1 ? 's' : ''} ` +
    `${lost.map(({id}) => oneLine(id)).join(', ')} ${lost.length > 1 ? 'are' : 'is'} unreachable from node ${ownId}.`;
  const spare = spareVoters(members);
  const risk = spare < 0 ? 'The others are no majority, so they cannot commit writes.' :
    spare === 0 ? 'If one more voter fails, all writes stop.' :
      `The cluster can lose ${plural(spare, 'more voter')}.`;
  const them = lostVoters.length > 1 ? 'them' : 'it';
  const advice = spare >= 0 ? `Restart or replace ${them}.` :
    `Restart ${them} with the same data, or repair the network. No voter can be replaced without a majority: ` +
    'if the data is lost, follow "Recover from quorum loss" in the manual.';
  /** @type {ReturnType<typeof judgeMembers>} */
  const found = [];
  if (lostVoters.length > 0) {
    found.push({tone: spare > 0 ? 'warn' : 'bad', text: `${unreachable('Voter', lostVoters)} ${risk} ${advice}`});
  }
  if (lostReplicas.length > 0) found.push({tone: 'warn', text: unreachable('Read replica', lostReplicas)});
  return found;
}

/** @param {any} status */
const webhookOf = status => status.cdc && status.cdc.sink !== 'feed' && status.cdc;

/**
 * @param {any} own The status of the node that served the page.
 * @param {any} leader The leader's status, or null if that is unknown.
 * @returns {Finding[]}
 */
export function judgeSafety(own, leader) {
  const ownId = oneLine(own.store.node_id);
  const now = leader && Date.parse(leader.node.current_time);
  /**
   * @param {(status: any) => any} partOf Selects a service's part of a status, if it is configured.
   * @param {string} flag
   * @param {(part: any, now: number) => Verdict} judge
   */
  function service(partOf, flag, judge) {
    if (leader && partOf(leader)) {
      const result = judge(partOf(leader), now);
      return {...result, warnings: result.warnings.map(text => naming(leader.store.node_id, text))};
    }
    if (!leader && partOf(own)) return neutral('Unknown', 'Only the leader knows');
    if (!partOf(own)) return neutral('Not configured', leader ? `Needs ${flag}` : `Node ${ownId} has no ${flag}`);
    return verdict('Not running', [`The leader has no ${flag}`], {bad: [
      `Node ${ownId} has ${flag}, but it has no effect while node ${oneLine(leader.store.node_id)} leads. ` +
      'Give all voters the same configuration.']});
  }
  return [
    {name: 'Last backup', ...service(status => status.auto_backups, '-auto-backup', judgeBackup)},
    {name: 'Archive', ...service(status => status.archive, '-archive', judgeArchive)},
    {name: 'Restorable', ...leader && leader.archive ? judgeRange(leader.archive, now) :
      own.archive ? neutral('Unknown', 'Run "lockstep restore --list"') : neutral('No archive', 'Needs -archive')},
    {name: 'Webhook', ...service(webhookOf, '-cdc-config with a webhook', judgeWebhook)},
    {name: 'Free disk space', ...judgeDisks(own, leader)},
  ];
}
