// Sends one Hrana request with a new idempotency key, and repeats it on other nodes until its outcome is known.
// An error in the result holds for all attempts, except OUTCOME_UNKNOWN, which means that the time ran out first.
import { Backoff } from "./backoff.js";
import { CONFLICTS_BEFORE_LOCKING, CONFLICT_CODES, LockstepError, RETRYABLE_CODES } from "./errors.js";
import type { Keys } from "./keys.js";
import { NetworkError } from "./node.js";
import type { Node } from "./node.js";
import { reasonInMessage } from "./old_reasons.js";
import { abandonedResponse, closes, fromJson, parseResponse, toJson } from "./pipeline.js";
import type { Failure, PipelineBody, PipelineResponse } from "./pipeline.js";
import type { Plan } from "./plan.js";
import type { Router } from "./router.js";
import type { Session } from "./session.js";

// After these codes, the same request may succeed later or on another node.
const UNSETTLED_CODES = new Set(["OUTCOME_UNKNOWN", "UNAVAILABLE", "SQLITE_BUSY"]);
// This code is the client's own. The request was not sent, because its cluster has been replaced.
const REPLACED = "CLUSTER_REPLACED";
const ATTEMPTS_TO_ABANDON = 2;
// A request that is a whole transaction never waits for its client, so its lock costs other writers little.
const CONFLICTS_BEFORE_LOCKING_BATCH = 2;
// The server may have dropped the key, so it has run nothing.
const KEY_EXPIRED = "key-expired";
const EMPTY_TRANSACTION = JSON.stringify({
  requests: [{ type: "sequence", sql: "BEGIN IMMEDIATE; COMMIT" }, { type: "close" }],
});

/** What the calls of one Cluster share. */
export interface Services {
  router: Router;
  session: Session;
  keys: Keys;
  timeoutMs: number;
}

export interface Route {
  /** The node that ran the last request. */
  owner?: Node | undefined;
  clusterId?: string;
}

export interface Pipeline {
  path: string;
  text: string;
  plan: Plan;
  route: Route;
  signal: AbortSignal | undefined;
}

export interface Reply {
  /** With any status but 200, the request failed as a whole. */
  status: number;
  body: string;
  /** The error that decides what to do next, or else empty strings. */
  failure: Failure;
  /** Why the server has ended the stream or its transaction. Release 0.4.0 does not tell. */
  reason?: string | null;
  /** The parsed body, if a node has responded with status 200. */
  response?: PipelineResponse | undefined;
}

export function refusal(status: number, code: string, text: string): Reply {
  const failure = { code, message: `${text} (${code})` };
  return { status, body: JSON.stringify(failure), failure };
}

export class Call {
  /** Gets the next attempt. Without it, the router chooses. */
  node: Node | undefined;
  clusterId: string;
  private readonly router: Router;
  private readonly session: Session;
  private readonly keys: Keys;
  private readonly backoff: Backoff;
  private readonly tlsRefusals = new Set<Node>();
  // The texts that have been sent with the key. The first is the current one.
  private readonly texts: [string, ...string[]];
  private key: string | undefined;
  private hasExpiredKey = false;
  private conflicts = 0;

  constructor({ router, session, keys, timeoutMs }: Services, private readonly pipeline: Pipeline) {
    this.router = router;
    this.session = session;
    this.keys = keys;
    this.node = pipeline.route.owner;
    this.clusterId = pipeline.route.clusterId ?? "";
    this.backoff = new Backoff(timeoutMs, pipeline.signal);
    this.texts = [pipeline.text];
  }

  async run(): Promise<Reply> {
    const { plan } = this.pipeline;
    const { baton } = plan.body;
    if (plan.onlyAbandons) return this.abandon();
    let mayHaveRun = false;
    for (;;) {
      const reply = await this.attempt(this.texts[0], true);
      const { code } = reply.failure;
      if (!code || code === "ALREADY_COMMITTED" || (code === "STREAM_EXPIRED" && reply.status !== 200)) return reply;
      if (code === "OUTCOME_UNKNOWN" && reply.reason !== KEY_EXPIRED) mayHaveRun = true;
      const isInDoubt = mayHaveRun && plan.mayCommit;
      if (code === REPLACED) {
        // The new cluster may have lost the commit and its key.
        if (isInDoubt) return this.unknown(reply);
        if (baton) return refusal(409, "TRANSACTION_ABORTED", `the stream was lost: ${reply.failure.message}`);
        [this.clusterId, this.key] = ["", undefined];
        continue;
      }
      if (reply.reason === KEY_EXPIRED) {
        if (isInDoubt || (mayHaveRun && !baton)) return this.unknown(reply);
        if (baton) return refusal(400, "STREAM_EXPIRED", "the stream has expired, and its transaction has no effect");
        [this.key, this.hasExpiredKey] = [undefined, true];
      } else if (!this.mayRepeat(reply)) {
        // Only one attempt can run on the stream of a transaction.
        const hasUsedBaton = plan.before.inTransaction && reply.status === 200 && !RETRYABLE_CODES.has(code);
        return isInDoubt && !hasUsedBaton ? this.settle(reply) : reply;
      }
      const next = reply.response?.baton;
      if (next) await this.attempt(JSON.stringify({ baton: next, requests: [{ type: "close" }] }));
      this.node = undefined;
      if (!await this.backoff.wait()) return isInDoubt ? this.unknown(reply) : this.expired(reply);
      this.lockIfStarving();
    }
  }

  private mayRepeat({ status, failure: { code, message }, reason, response }: Reply): boolean {
    const { plan } = this.pipeline;
    if (code === "OUTCOME_UNKNOWN" || (status !== 200 && UNSETTLED_CODES.has(code))) return true;
    // An operator or a limit has stopped the request on purpose.
    const cause = reason || (code === "TRANSACTION_ABORTED" ? reasonInMessage(message) : "");
    if (cause && cause !== "fault") return false;
    // The application has seen nothing of a new stream, so its request can start again after any passing failure.
    return !plan.body.baton && RETRYABLE_CODES.has(code) && !(response && plan.mayHaveCommitted(response));
  }

  /** The new text keeps the key, so at most one of the two can commit. */
  private lockIfStarving(): void {
    const { plan } = this.pipeline;
    const limit = closes(plan.body) ? CONFLICTS_BEFORE_LOCKING_BATCH : CONFLICTS_BEFORE_LOCKING;
    const text = this.conflicts >= limit && this.texts.length === 1 && plan.lockingText();
    if (text) this.texts.unshift(text);
  }

  /**
   * The rollback of a transaction always succeeds, because the server ends one whose client is silent. An error here
   * would replace the one that made the application roll back.
   */
  private async abandon(): Promise<Reply> {
    for (let count = 0; count < ATTEMPTS_TO_ABANDON; count++) {
      const { code } = (await this.attempt(this.pipeline.text)).failure;
      if (!UNSETTLED_CODES.has(code)) break;
    }
    return { status: 200, body: abandonedResponse(this.pipeline.plan.original), failure: { code: "", message: "" } };
  }

  /**
   * An error describes only its own attempt: an earlier one may have committed, or may still be under way. So this
   * uses the key up with an empty transaction. If an attempt has been faster, its stored response is the result.
   */
  private async settle(failed: Reply): Promise<Reply> {
    const revocation = await this.insist(EMPTY_TRANSACTION);
    if (!revocation.failure.code) return failed;
    if (revocation.failure.code !== "IDEMPOTENCY_KEY_REUSED") return this.unknown(revocation);
    let stored = revocation;
    for (const text of this.texts) {
      // With a baton that names no stream, the server only looks the key up.
      stored = await this.insist(toJson({ ...fromJson<PipelineBody>(text), baton: "none" }), true);
      if (stored.failure.code !== "IDEMPOTENCY_KEY_REUSED") break;
    }
    return stored.status === 200 || stored.failure.code === "ALREADY_COMMITTED" ? stored : this.unknown(stored);
  }

  /** Repeats a request with the key until it has a lasting result, or the time is up. */
  private async insist(text: string, acceptsFailedStatements = false): Promise<Reply> {
    for (;;) {
      this.node = undefined;
      const reply = await this.attempt(text, true);
      const { code } = reply.failure;
      const isPassing = code === "OUTCOME_UNKNOWN" ? reply.reason !== KEY_EXPIRED : RETRYABLE_CODES.has(code);
      if (!isPassing || (acceptsFailedStatements && reply.status === 200) || !await this.backoff.wait()) return reply;
    }
  }

  private unknown(last: Reply): Reply {
    this.session.forget();
    return refusal(500, "OUTCOME_UNKNOWN", "the outcome of the commit is unknown: it may or may not take effect, so " +
      `check the data before you repeat it. The last attempt failed with: ${this.describe(last)}`);
  }

  private expired(last: Reply): Reply {
    if (!UNSETTLED_CODES.has(last.failure.code) && !last.response?.baton) return last;
    return refusal(503, "UNAVAILABLE", `no node could run the request within ${this.backoff.timeoutMs} ms, and its ` +
      `transaction has no effect. The last attempt failed with: ${this.describe(last)}`);
  }

  private describe(reply: Reply): string {
    return reply.failure.message + this.router.identity.describeStrangers();
  }

  private async attempt(text: string, hasKey = false): Promise<Reply> {
    const { router } = this;
    let node;
    try {
      node = this.node = await router.choose(this.node);
    } catch (error) {
      if (error instanceof LockstepError) return localFailure(error.code, error.message);
      throw error;
    }
    const { id } = router.identity;
    this.clusterId ||= id;
    if (this.clusterId !== id) return localFailure(REPLACED, `cluster ${this.clusterId} was replaced by cluster ${id}`);
    let reply;
    let isSilence = false;
    try {
      if (hasKey) this.key ??= await this.makeKey(node);
      reply = await this.exchange(node, text, hasKey ? this.key : undefined);
    } catch (error) {
      this.session.forget();
      if (!(error instanceof NetworkError)) throw error;
      isSilence = error.isSilence;
      if (error.isTlsRefusal) this.tlsRefusals.add(node);
      reply = this.tlsRefusals.size === router.nodes.length
        ? localFailure("TLS_REFUSED", `${error.message}; check the option tls and NODE_EXTRA_CA_CERTS`)
        : localFailure(error.wasSent ? "OUTCOME_UNKNOWN" : "UNAVAILABLE", error.message);
    }
    const { code } = reply.failure;
    if (CONFLICT_CODES.has(code)) this.conflicts++;
    if (code === "OUTCOME_UNKNOWN" || CONFLICT_CODES.has(code)) this.session.forget();
    if (UNSETTLED_CODES.has(code) || code === "TRANSACTION_ABORTED") {
      router.reportFailure(node, isSilence);
      if (reply.status !== 200) this.node = undefined;
    }
    return reply;
  }

  private async makeKey(node: Node): Promise<string> {
    const { clusterId, keys, pipeline: { plan } } = this;
    if ((plan.mayCommit || this.hasExpiredKey) && !plan.body.baton && keys.isStale(clusterId)) {
      const answer = await node.askRole(clusterId).catch((error) => {
        if (error instanceof NetworkError) error.wasSent = false;
        throw error;
      });
      if (!clusterId || answer.clusterId === clusterId) keys.observe(answer);
      // A busy cluster would refuse a key with an old index, so the request waits for a node that responds.
      if (answer.status >= 500 && keys.isStale(clusterId)) {
        const error = new NetworkError(node, `status ${answer.status}`, false);
        error.wasSent = false;
        throw error;
      }
    }
    return keys.make(clusterId);
  }

  private async exchange(node: Node, body: string, key?: string): Promise<Reply> {
    const { identity } = this.router;
    const { path, signal } = this.pipeline;
    const ticket = this.session.begin(this.conflicts > 0);
    const headers = { ...ticket.headers };
    if (key) headers["idempotency-key"] = key;
    if (this.clusterId) headers["x-lockstep-cluster-id"] = this.clusterId;
    // A request without a key only closes a stream, which takes no time.
    const answer = await node.exchange({ path, headers, body, signal, mayBeSlow: key !== undefined });
    const { status } = answer;
    const parsed = parseResponse(status, answer.body);
    const failures = parsed?.failures ?? [];
    const isOwn = identity.accepts(node, answer);
    if (failures[0]?.code === "WRONG_CLUSTER") return localFailure("UNAVAILABLE", `${node.url} is in another cluster`);
    if (isOwn) this.clusterId ||= answer.clusterId;
    if (isOwn && parsed) this.keys.observe(answer);
    this.session.end(ticket, answer.headers.get("x-lockstep-position"), identity.id);
    if (!parsed && status === 413) {
      return localFailure("NOT_LOCKSTEP", `the request is too large for the proxy at ${node.url}, which responded ` +
        "with status 413. Raise its limit, such as client_max_body_size in nginx, or send less at once");
    }
    if (!parsed) {
      // A proxy's error page does not tell whether the node got the request.
      const isRefusal = status >= 300 && status < 500 && status !== 408;
      return localFailure(isRefusal ? "NOT_LOCKSTEP" : "OUTCOME_UNKNOWN", `${node.url} responded with status ` +
        `${status} and ${JSON.stringify(answer.body.slice(0, 200))}, which is not a response of Lockstep's protocol`);
    }
    const failure = failures.find(({ code }) => code === "OUTCOME_UNKNOWN") ?? failures[0] ?? { code: "", message: "" };
    const reason = answer.headers.get("x-lockstep-reason");
    return { status, body: answer.body, failure, reason, response: parsed.response };
  }
}

function localFailure(code: string, message: string): Reply {
  return { ...refusal(502, code, message), failure: { code, message } };
}
