// Follows the change feed, and resumes it on any node without a gap or a duplicate.
import { Backoff } from "./backoff.js";
import { LockstepError } from "./errors.js";
import { NetworkError, answerOf, readBody, readText } from "./node.js";
import type { Node } from "./node.js";
import { checkMilliseconds, checkOptions, invalid } from "./options.js";
import type { Settings } from "./options.js";
import { knowsLeader } from "./router.js";
import type { Router } from "./router.js";
import type { Session } from "./session.js";

/** An integer is a bigint only if a number cannot hold it exactly. */
export type Value = null | number | bigint | string | Uint8Array;

export interface ChangeEvent {
  op: "INSERT" | "UPDATE" | "DELETE" | "SCHEMA" | "LOAD" | "GAP";
  table?: string;
  new_table?: string;
  old_row_id?: number | bigint;
  new_row_id?: number | bigint;
  before?: Record<string, Value>;
  after?: Record<string, Value>;
  sql?: string;
  error?: string;
}

/** A place in the feed. It can be stored as JSON. */
export interface FeedPosition {
  since: number;
  timestamp?: number;
  clusterId?: string;
}

/** All events of one log entry. Store `position` once they are processed. */
export interface Commit {
  position: Required<FeedPosition>;
  events: ChangeEvent[];
}

export interface ChangeOptions {
  /** The feed begins after this position or log index, or without it after the newest commit. */
  since?: FeedPosition | number;
  tables?: readonly string[];
  /** If it is false, the feed ends at the newest commit. */
  follow?: boolean;
  /** Also yields a commit without events at the start and every 10 s. */
  heartbeats?: boolean;
  /** How long to look for another node after a failure. The default is the cluster's. */
  timeoutMs?: number;
  signal?: AbortSignal;
}

interface Line {
  index: number;
  commit_timestamp?: number;
  events: ChangeEvent[];
  more?: boolean;
  error?: string;
  status: number;
}

// A node sends a line at least every 10 s.
const SILENCE_MAX_MS = 15_000;
const OPTION_TYPES = {
  since: "any", tables: "any", follow: "boolean", heartbeats: "boolean", timeoutMs: "number", signal: "object",
};

/** Checks the options at once, and sends the first request at the first call of next(). */
export function followChanges(router: Router, session: Session, settings: Settings,
  options: ChangeOptions): AsyncGenerator<Commit> {
  checkOptions(options, OPTION_TYPES);
  const { since, tables = [], timeoutMs = settings.timeoutMs } = options;
  if (!Array.isArray(tables) || tables.some((table) => typeof table !== "string" || table.includes(","))) {
    throw invalid("tables must be an array of names without commas");
  }
  const start = typeof since === "number" ? { since } : since;
  if (start !== undefined && !(Number.isSafeInteger(start?.since) && start.since >= 0)) {
    throw invalid("since must be a log index, or the position of a commit");
  }
  const silenceMs = Math.max(SILENCE_MAX_MS, settings.nodeTimeoutMs);
  return new Feed(router, session, options, silenceMs, start).follow(checkMilliseconds("timeoutMs", timeoutMs));
}

class Feed {
  constructor(private readonly router: Router, private readonly session: Session,
    private readonly options: ChangeOptions, private readonly silenceMs: number,
    private position: FeedPosition | undefined) {}

  async *follow(timeoutMs: number): AsyncGenerator<Commit> {
    const { router } = this;
    const { follow = true, heartbeats = false, signal } = this.options;
    let backoff = new Backoff(timeoutMs, signal);
    for (;;) {
      let node;
      try {
        node = await router.choose();
        await this.confirm(node);
        let isFirst = true;
        for await (const commit of this.read(node)) {
          const isIdle = commit.events.length === 0 && commit.position.since === this.position?.since;
          this.position = { ...commit.position };
          if (!isFirst) backoff = new Backoff(timeoutMs, signal);
          if (commit.events.length > 0) this.session.observe(commit.position.clusterId, commit.position.since);
          if (commit.events.length > 0 || heartbeats) yield commit;
          if (signal?.aborted) throw signal.reason;
          // A node that is cut off from the leader goes on reporting its old position.
          if (follow && !isFirst && isIdle && !knowsLeader(await this.confirm(await router.choose(node)))) {
            throw unavailable(`${node.url} knows no leader`);
          }
          isFirst = false;
        }
        if (!follow) return;
        throw unavailable(`${node.url} ended the feed`);
      } catch (error) {
        if (signal?.aborted) throw signal.reason;
        const isNetwork = error instanceof NetworkError;
        if (!isNetwork && !(error instanceof LockstepError && error.code === "UNAVAILABLE")) throw error;
        if (node) router.reportFailure(node, isNetwork && error.isSilence);
        if (!await backoff.wait()) {
          throw unavailable(`no node could serve the change feed within ${timeoutMs} ms. The last attempt failed ` +
            `with: ${error.message}${router.identity.describeStrangers()}`);
        }
      }
    }
  }

  /** Returns the status that tells the node's role. */
  private async confirm(node: Node): Promise<number> {
    const { identity } = this.router;
    const answer = await node.askRole(identity.id);
    if (!identity.accepts(node, answer)) throw unavailable(`${node.url} is in another cluster`);
    return answer.status;
  }

  private path(): string {
    const { position, options: { tables = [], follow = true } } = this;
    const query: Record<string, string | number> = { blob_array: "true" };
    if (position) Object.assign(query, { since: position.since, since_timestamp: position.timestamp ?? 0 });
    if (position?.clusterId) query.cluster_id = position.clusterId;
    if (tables.length > 0) query.tables = tables.join(",");
    if (!follow) query.follow = "false";
    const pairs = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    return `/db/changes?${pairs.join("&")}`;
  }

  /** Yields the whole commits of one response. */
  private async *read(node: Node): AsyncGenerator<Commit> {
    const { signal } = this.options;
    if (signal?.aborted) throw signal.reason;
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    // The time that the application spends on a commit does not count as silence.
    const receive = async <T>(pending: Promise<T>): Promise<T> => {
      const timer = setTimeout(abort, this.silenceMs);
      try {
        return await pending;
      } catch (error) {
        throw new NetworkError(node, error, controller.signal.aborted);
      } finally {
        clearTimeout(timer);
      }
    };
    signal?.addEventListener("abort", abort);
    try {
      const response = await receive(node.open({ path: this.path(), signal: controller.signal }));
      const { clusterId } = answerOf(response, "");
      // This connection may lead to another node than the one that was asked for its role.
      if (clusterId && clusterId !== this.router.identity.id) throw unavailable(`${node.url} is in another cluster`);
      if (response.status !== 200 || !response.body) {
        throw refused(node, response.status, await receive(readText(response, controller.signal)));
      }
      const pieces = readBody(response, controller.signal);
      let events: ChangeEvent[] = [];
      for await (const text of splitLines(() => receive(pieces.next()))) {
        const line = parseLine(node, text);
        if (line.error !== undefined) throw refused(node, line.status, line.error);
        for (const event of line.events) events.push(event);
        if (line.more) continue;
        yield { position: { since: line.index, timestamp: line.commit_timestamp ?? 0, clusterId }, events };
        events = [];
      }
    } finally {
      signal?.removeEventListener("abort", abort);
      abort();
    }
  }
}

/** A last line without a newline was cut off, and is dropped. */
async function* splitLines(read: () => Promise<IteratorResult<string, void>>): AsyncGenerator<string, void, undefined> {
  let rest = "";
  for (let piece = await read(); !piece.done; piece = await read()) {
    const lines = piece.value.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    yield* lines;
  }
}

function parseLine(node: Node, text: string): Line {
  try {
    const line: Line = JSON.parse(/\d{16}/.test(text) ? wrapLargeIntegers(text) : text);
    if (line.error !== undefined) return line;
    for (const event of line.events) {
      for (const name of ["old_row_id", "new_row_id"] as const) {
        if (name in event) event[name] = toValue(event[name]) as number | bigint;
      }
      for (const row of [event.before ?? {}, event.after ?? {}]) {
        for (const [name, value] of Object.entries(row)) row[name] = toValue(value);
      }
    }
    return line;
  } catch {
    throw unavailable(`the response of ${node.url} is not a change feed`);
  }
}

/** JSON.parse would round an integer beyond 2^53, so this turns it into an object with its digits. */
function wrapLargeIntegers(json: string): string {
  let isInString = false;
  return json.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') isInString = !isInString;
    const isLarge = !isInString && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token));
    return isLarge ? `{"digits":"${token}"}` : token;
  });
}

function toValue(parsed: unknown): Value {
  if (Array.isArray(parsed)) return Uint8Array.from(parsed);
  if (typeof parsed === "object" && parsed !== null) return BigInt((parsed as { digits: string }).digits);
  return parsed as Value;
}

function unavailable(message: string): LockstepError {
  return new LockstepError("UNAVAILABLE", message);
}

function refused(node: Node, status: number, text: string): LockstepError {
  const reason = status === 401 ? "the credentials are wrong, or the user lacks the query permission"
    : JSON.stringify(text.trim().slice(0, 500));
  const message = `${node.url} refused the change feed with status ${status}: ${reason}`;
  if (status === 410) return new LockstepError("POSITION_LOST", `${message}. Read the tables again`);
  if (status >= 500) return unavailable(message);
  return new LockstepError(status === 401 ? "UNAUTHORIZED" : "INVALID_REQUEST", message);
}
