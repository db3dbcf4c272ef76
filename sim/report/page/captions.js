// Gives each key event its lane, its arrow and its words.

// Each function returns a short label for the figure, and a longer text for the list.
const CAPTIONS = {
  client(e) {
    if (e.op === undefined) return plainCaption(e);
    const {label} = operationsByNumber.get(e.op) ?? {label: e.name};
    if (e.type === 'delivered') return ['gets the response late', `receives the delayed response to request ${label}`];
    const sql = e.sql ?? e.route, request = e.route ? `${e.name}, ${sql}` : label;
    if (e.type === 'invoke') return [`sends ${sql ?? e.name}`, `sends ${e.route || e.value ? request : request.split(' = ')[0]} to ${e.node}`];
    if (e.route) {
      // A bare status after a query would read like its result.
      const result = e.result?.replace(/^\d{3}\b/, 'HTTP $&');
      return [e.index && e.type !== 'ok' ? result : `${sql} \u2192 ${result}`, `${request} \u2192 ${result}`];
    }
    const outcome = {ok: 'succeeds', fail: 'fails', info: 'has an unknown outcome'}[e.type];
    return [e.rows ? `reads ${e.rows}` : `${e.name} ${outcome}`,
            `${request} ${outcome}${e.index ? ` at index ${e.index}` : ''}${e.error ? `: ${e.error}` : ''}`];
  },
  sql(e, {isRepeat}) {
    const action = `executes${isRepeat ? ' again' : ''} at index\u00a0${e.index}`;
    // The workloads pad their rows with long runs of one letter.
    const sql = e.text?.replace(/([a-z])\1{15,}(\.\.\.)?/g, '$1$1$1...');
    return [action, `${action}${sql ? `: ${sql}` : ''}${e.values ? ` with ${e.values}` : ''}`];
  },
  commit(e, {isRepeat}) {
    return [`commits${isRepeat ? ' again' : ''} at index\u00a0${e.index}`, `commits ${e.name} at index ${e.index}${e.sql ? `: ${e.sql}` : ''}`];
  },
  message(e) {
    if (isLostResponse(e)) return ['response is lost', `does not receive the response of ${e.from ?? 'the leader'} (${e.cause})`];
    if (isForward(e)) return ['gets the request', `receives the request that ${e.from} forwarded`];
    if (isVote(e)) return [`votes for ${e.to} in term\u00a0${e.term}`, `sends its vote in term ${e.term} to ${e.to}`];
    const action = {send: `sends ${e.name} to ${e.to}`, receive: `gets ${e.name} from ${e.from}`}[e.type] ?? `loses ${e.name}`;
    const {id, to, from, request, ...rest} = e;
    return [action, `${action}: ${details(rest)}`];
  },
  role(e) {
    if (e.type === 'membership') return [`has voters ${e.voters ?? 'none'}`, `has the membership ${details(e)}`];
    const state = `${isElection(e) ? 'leads' : `is ${e.type.replace('_', '-')} in`} term\u00a0${e.term}`;
    return [state, `${state}${e.vote && !isElection(e) ? `, with its vote for ${e.vote}` : ''}`];
  },
  index(e) {
    // A direct event has all indexes, and any other only those that changed.
    if (typeof e.last === 'number') return [`appends up to entry\u00a0${e.last}`, `appends to its log: ${details(e)}`];
    const changes = details(e).replaceAll('->', '\u2192');
    return [changes.replaceAll('=', ' '), `log indexes ${changes}`];
  },
  log: e => [e.text, `logs ${e.severity ? `the ${e.severity} ` : ''}"${e.text}"`],
  violation() {
    const wait = `no progress for ${Math.round((run.violation_us - run.wait_us) / 1e6)}\u00a0s`;
    return [wait, wait];
  },
};

function plainCaption(e) {
  const {text, file, sides, ...rest} = e;
  const name = [e.kind === 'heal' && 'end of', e.type, file, sides].filter(Boolean).join(' ');
  const more = [details(rest), text].filter(Boolean).join(' ');
  return [name, `${name}${more && `: ${more}`}`];
}

// The other end of a message, or of a client's request or response. `time` may be unknown.
function arrowOf({event: e, unanswered}) {
  if (unanswered) return {lane: unanswered.from, isLost: true};
  if (e.kind === 'client' && e.node && e.type !== 'delivered')
    return {lane: e.node, isIncoming: isEnd(e), isLost: /^no response/.test(e.result ?? e.error ?? '')};
  if (e.kind !== 'message') return undefined;
  if (e.from) return {lane: e.from, time: sends.get(e.id)?.time_us, isIncoming: true, isLost: e.type === 'drop'};
  const arrival = messages.find(each => each.send.id === e.id)?.arrival;
  return roles.has(e.to) ? {lane: e.to, time: arrival?.time_us, isLost: arrival?.type === 'drop'} : undefined;
}

const keyEvents = pickKeyEvents().map(key => {
  const e = key.event, arrow = arrowOf(key);
  const lane = (e.kind === 'client' ? operationsByNumber.get(e.op)?.client : undefined) ?? e.node ?? 'cluster';
  const [label, text] = key.unanswered
      ? ['crashes, response is\u00a0lost', `stops before it responds to ${key.unanswered.from}: ${e.text ?? e.type}`]
      : (CAPTIONS[e.kind] ?? plainCaption)(e, key);
  return {time: e.time_us, lane, label, text: `${lane}: ${text.trim()}`, arrow: arrow?.lane === lane ? undefined : arrow,
          isDecisive: key.isDecisive};
});
