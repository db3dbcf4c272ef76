// Picks the key events of a failure. The decisive ones show what went wrong, and the others how it
// came about. The choice is a heuristic, like that of the text report, whose events it starts from.
const KEY_EVENTS_MAX = 10, LEADS_MAX = 8;

const isEnd = e => e.kind === 'client' && e.type !== 'invoke';
const isCrash = e => (e.kind === 'fault' && ['kill', 'power_loss'].includes(e.type)) ||
                     (e.kind === 'node' && e.type === 'stopped');
const isElection = e => e.kind === 'role' && e.type === 'leader';
const isVote = e => e.name === 'RequestVoteReply' && e.type === 'send' && e.granted;
const isForward = e => e.name === 'Forward' && e.type === 'receive';
const isLostResponse = e => e.name === 'ForwardReply' && e.type === 'drop';
const isTrouble = e => e.kind === 'fault' || e.kind === 'admin' || isCrash(e) || e.type === 'drop' ||
                       e.type.endsWith('failed') || e.severity !== undefined;
const between = (first, last) => events.filter(e => e.step >= first.step && e.step <= last.step);

// The page's lists overlap, and each has its own copy of an event. This returns the first copy.
const firstCopies = new Map();
function canonical(e) {
  const identity = [e.step, e.node, e.kind, e.type, e.name, e.op, e.id, e.file, e.to, e.index, e.values, e.text].join();
  return firstCopies.get(identity) ?? firstCopies.set(identity, e).get(identity);
}

// Whether an earlier one of `list` executed the same request. The SQL alone does not identify a
// request, because a workload's increments are all alike.
function isRepeated(e, list) {
  return e.kind === 'sql' && Boolean(e.values ?? e.key) && list.slice(0, list.indexOf(e)).some(
      other => other.kind === 'sql' && ['text', 'values', 'key'].every(field => other[field] === e[field]));
}

// The forwarded request that a node has executed, if `crash` comes before it has sent the response.
function unansweredForward(crash, list) {
  if (!isCrash(crash)) return undefined;
  const before = list.slice(0, list.indexOf(crash)).filter(e => e.node === crash.node);
  const execution = before.findLastIndex(e => e.kind === 'sql');
  const forward = before.slice(0, execution + 1).findLast(isForward);
  // Without the request's own message, the page may also lack that of the response.
  if (!forward || !sends.has(forward.id)) return undefined;
  const isResponse = e => e.name === 'ForwardReply' && e.request === forward.request && e.status !== 102;
  const isAnswered = [...sends.values()].some(e => e.node === crash.node && e.step >= forward.step && isResponse(e));
  return isAnswered || before.slice(execution).some(isCrash) ? undefined : forward;
}

// A crash may be traced both as a fault and as the end of the process. Only the first is kept.
function inTraceOrder(list) {
  const sorted = [...new Set(list.map(canonical))].sort((a, b) => a.time_us - b.time_us || a.step - b.step);
  return sorted.filter(e => !isCrash(e) || e === sorted.find(other => isCrash(other) && other.node === e.node && other.step === e.step));
}

// Whether a direct event belongs to another request that merely shares a log entry with a marked one.
function isBystander(e) {
  if (e.kind === 'client') return run.marked.length > 0 && !run.marked.includes(e.op);
  const isMarked = each => run.marked.some(op => `${each.values},${each.key}`.split(/[, ]/).includes(`${op}`));
  return e.kind === 'sql' && !isMarked(e) &&
         run.direct.some(other => other.kind === 'sql' && other.index === e.index && isMarked(other));
}

// The events whose times the report's `observed` lines give.
function observedEvents() {
  const observed = run.text.match(/^observed:.*(\n {10}.*)*/m)?.[0] ?? '';
  const candidates = [...run.relevant, ...events].filter(isTrouble).concat(messageEvents.filter(isForward), run.relevant);
  return (observed.match(/\d+\.\d{6}/g) ?? []).map(time => candidates.find(e => seconds(e.time_us) === time)).filter(Boolean);
}

// Each of the following functions returns the candidates in the order of the trace, the decisive
// ones among them, and the supporting ones in ascending importance.

// The violation names operations or log entries.
function directEvents() {
  const own = run.direct.filter(e => !isBystander(e)), direct = (own.length ? own : run.direct).map(canonical);
  const nodes = new Set(direct.map(e => e.node)), first = direct[0], last = direct.at(-1);
  const changes = between(first, last).filter(e => nodes.has(e.node) && (isCrash(e) || isElection(e)));
  const trouble = run.relevant.filter(e => isTrouble(e) && e.time_us >= first.time_us - 1e6 && e.step <= last.step).slice(-2);
  const observed = observedEvents();
  const all = inTraceOrder([...run.relevant, ...direct, ...changes, ...observed]);
  const story = all.filter(e => direct.includes(e) || isCrash(e));
  const repeats = direct.filter(e => isRepeated(e, direct));
  const executed = direct.find(e => e.kind === 'sql');
  const causesRetry = e => e.step >= executed.step && e.step < repeats[0].step &&
                           (e.name === 'ForwardReply' || (isCrash(e) && e.node === executed.node));
  const lost = story.filter(e => isLostResponse(e) || unansweredForward(e, story));
  if (repeats.length && !lost.length) lost.push(...story.filter(causesRetry).slice(0, 1));
  // If a request was executed twice, its client's result is beside the point.
  const decisive = direct.filter(e => e.kind === 'sql' || e.kind === 'index' || (isEnd(e) && !repeats.length));
  return {all, story, repeats, decisive: [...decisive, ...lost],
          supporting: [...repeats.length && lost.length ? [] : trouble, ...changes, ...observed, ...direct]};
}

// The cluster made no progress after the last faults.
function eventsBeforeWait() {
  const observed = observedEvents(), all = inTraceOrder([...run.relevant, ...observed]);
  const faults = all.filter(e => e.kind === 'fault' || e.kind === 'admin');
  const lasting = faults.filter(e => !isCrash(e));
  const verdict = canonical({kind: 'violation', type: 'wait', time_us: run.violation_us});
  return {all: [...all, verdict], decisive: [...(lasting.length ? lasting : faults).slice(-3), verdict],
          supporting: [...all.filter(isTrouble), ...all.filter(isElection).slice(-1), ...observed].slice(-LEADS_MAX / 2)};
}

// The violation is about the state of a node, which the latest events have brought about.
function latestEvents() {
  const observed = observedEvents(), all = inTraceOrder([...run.relevant, ...observed]);
  const words = `${run.explanation} ${run.text.match(/^observed:.*/m) ?? ''}`;
  const indexes = [...words.matchAll(/(?:entry|index) (\d+)/gi)].map(match => match[1]).slice(0, 1);
  // What a node told its peers in the step of the violation says more than how it recorded that.
  const last = all.filter(e => e.time_us === run.violation_us && e.kind !== 'disk');
  const trigger = last.findLast(isElection) ?? last.findLast(e => e.type === 'send' && e.name.endsWith('Reply')) ?? last.at(-1);
  // A second vote or a second leader of one term is wrong only together with the first.
  const isRival = e => trigger && e !== trigger && e.term === trigger.term &&
      (isElection(trigger) ? isElection(e) : isVote(trigger) && isVote(e) && e.node === trigger.node);
  const named = [all.findLast(e => e.kind === 'disk' && e.file && words.includes(` ${e.file} `)),
                 all.findLast(e => e.kind === 'index' && indexes.some(index => `${e.durable} ${e.commit} `.includes(`>${index} `)))];
  // An oracle may date a fault by its effect, which follows within 10 ms.
  const blamed = (run.explanation.match(/\d+\.\d{6}(?= s)/g) ?? []).map(time => Math.round(time * 1e6))
      .map(time => all.findLast(e => (e.kind === 'fault' || isCrash(e)) && e.time_us <= time && e.time_us > time - 1e4));
  const decisive = [trigger, ...all.filter(isRival), ...named, ...blamed].filter(Boolean);
  const leads = [...all, ...all.filter(isElection).slice(-1), ...all.filter(isTrouble).slice(-3), ...observed];
  return {all, decisive, supporting: leads, limit: LEADS_MAX};
}

// The marked requests of an application with their commits, and the faults while they ran.
function applicationEvents() {
  const ends = [], commits = new Map(), faults = [];
  for (const op of run.marked) {
    const own = events.filter(e => e.kind === 'client' && e.op === op), end = own.find(isEnd);
    if (!own.length) continue;
    ends.push(...end ? own.filter(isEnd) : own);
    const during = events.slice(events.indexOf(own[0]), end && events.indexOf(end));
    faults.push(...during.filter(e => e.kind === 'fault' || isCrash(e)));
    // A node may commit several entries at once, so each request gets its own event.
    const commit = during.find(e => e.kind === 'index' && e.commit >= end?.index);
    if (commit) commits.set(end, {...commit, kind: 'commit', index: end.index, name: end.name, sql: end.sql, source: commit});
  }
  const isRetry = end => ends.some(first => first.index < end.index && first.type !== 'ok' && first.sql === end.sql);
  const chosen = new Set([...ends, ...faults]);
  const outcomes = [...commits.values(), ...ends.filter(e => e.type !== 'ok' || !commits.has(e))];
  // Without advice, the marked requests are merely the last ones.
  const hasAdvice = /^advice:/m.test(run.text);
  const isBlamed = e => e.kind === 'commit' && run.explanation.startsWith(`after the commit at index ${e.index},`);
  return {all: events.flatMap(e => chosen.has(e) ? [e] : [...commits.values()].filter(each => each.source === e)),
          repeats: [...commits.keys()].filter(isRetry).map(end => commits.get(end)),
          supporting: [...faults, ...ends, ...outcomes], decisive: hasAdvice ? outcomes : outcomes.filter(isBlamed)};
}

function candidateEvents() {
  if (captioned.length) return applicationEvents();
  run.relevant.forEach(canonical);
  if (run.direct.length) return directEvents();
  if (run.wait_us !== undefined) return eventsBeforeWait();
  return run.relevant.length ? latestEvents() : undefined;
}

// In the order of the trace. `unanswered` is the forwarded request whose response a crash has lost.
function pickKeyEvents() {
  const candidates = run.violation_us === undefined ? undefined : candidateEvents();
  if (!candidates) return [];
  const {all, story = [], repeats = [], decisive, supporting, limit = KEY_EVENTS_MAX} = candidates;
  const ranked = [...supporting, ...decisive].reverse().map(e => all.includes(e) ? e : canonical(e)).filter(e => all.includes(e));
  const kept = [...new Set(ranked)].slice(0, limit);
  return all.filter(e => kept.includes(e)).map(e => ({
    event: e, isDecisive: decisive.includes(e), isRepeat: repeats.includes(e), unanswered: unansweredForward(e, story)}));
}
