// Says who holds the writer: an interactive transaction, or a write that is executing.
import {duration, oneLine, plural} from './format.js';

/** The same limit as that of the alert LockstepWriterHeld. */
const HELD_SECONDS_MAX = 30;

/**
 * @param {any} leader The leader's status, or null if that is unknown.
 * @param {import('./running.js').Statement[] | null} statements The leader's, or null if they are unknown.
 * @returns {import('./safety.js').Finding}
 */
export function judgeWriter(leader, statements) {
  /** @type {import('./safety.js').Finding} */
  const finding = {name: 'Writer', value: 'Unknown', tone: 'plain', details: [], warnings: []};
  if (!leader || !leader.transactions) return {...finding, details: ['Only the leader knows']};
  const {holder, waiters} = leader.transactions;
  const write = (statements || []).find(each => each.kind === 'write' && each.state === 'running');
  const held = holder || write;
  if (!held && statements) return {...finding, value: 'Free', tone: 'good'};
  if (!held) return {...finding, value: 'No transaction', tone: 'good'};
  const who = !holder ? 'a write request' : ['a transaction', holder.user && `of ${oneLine(holder.user)}`,
    holder.client && `from ${oneLine(holder.client)}`].filter(Boolean).join(' ');
  const seconds = held.age_ms / 1000;
  const isLong = seconds > HELD_SECONDS_MAX;
  return {
    ...finding,
    value: `Held for ${duration(seconds)}`,
    tone: isLong ? 'warn' : 'second',
    details: [`By ${who}${waiters > 0 ? `, with ${plural(waiters, 'other')} waiting` : ''}`,
      oneLine((held.sql || '').replace(/\s+/g, ' '), 80)].filter(Boolean),
    warnings: isLong ? [`Other writes wait, because ${who} has held the writer for over ${HELD_SECONDS_MAX} s.`] : [],
  };
}
