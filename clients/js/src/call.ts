// Sends one Hrana request with a new idempotency key, and repeats it on other nodes until its outcome is known.
// An error in the result holds for all attempts, except OUTCOME_UNKNOWN, which means that the time ran out first.
import { randomUUID } from "node:crypto";
import { Backoff } from "./backoff.js";
import { CONFLICT_CODES, LockstepError, RETRYABLE_CODES } from "./errors.js";
import { NetworkError } from "./node.js";
import type { Node } from "./node.js";
import { abandonedResponse, parseResponse } from "./pipeline.js";
import type { Analysis, Failure, PipelineBody, StreamState } from "./pipeline.js";
import type { Router } from "./router.js";
import type { Session } from "./session.js";

// After these codes, the same request may succeed later or on another node.
const UNSETTLED_CODES = new Set(["OUTCOME_UNKNOWN", "UNAVAILABLE", "SQLITE_BUSY"]);
// This code is the client's own. The request was not sent, because its cluster has been replaced.
const REPLACED = "CLUSTER_REPLACED";
const ATTEMPTS_TO_ABANDON = 2;
const EMPTY_TRANSACTION = JSON.stringify({
  requests: [{ type: "sequence", sql: "BEGIN IMMEDIATE; COMMIT" }, { type: "close" }],
});

export interface Stream extends StreamState {
  /** The node that ran the last request. */
  owner?: Node | undefined;
  clusterId?: string;
}

export interface Pipeline {
  path: string;
  text: string;
  body: PipelineBody;
  analysis: Analysis;
  stream: Stream;
  signal: AbortSignal | undefined;
}

export interface Reply {
  /** With any status but 200, the request failed as a whole. */
  status: number;
  body: string;
  /** The error that decides what to do next, or else empty strings. */
  failure: Failure;
  baton?: string | undefined;
}

export function refusal(status: number, code: string, text: string): Reply {
  const failure = { code, message: `${text} (${code})` };
  return { status, body: JSON.stringify(failure), failure };
}

export class Call {
  /** Gets the next attempt. Without it, the router chooses. */
  node: Node | undefined;
  clusterId: string;
  private readonly key = randomUUID();
  private readonly backoff: Backoff;
  private readonly tlsRefusals = new Set<Node>();
  private hasConflicted = false;

  constructor(private readonly router: Router, private readonly session: Session, timeoutMs: number,
    private readonly pipeline: Pipeline) {
    this.node = pipeline.stream.owner;
    this.clusterId = pipeline.stream.clusterId ?? "";
    this.backoff = new Backoff(timeoutMs, pipeline.signal);
  }

  async run(): Promise<Reply> {
    const { text, body, analysis, stream } = this.pipeline;
    if (analysis.onlyAbandons) return this.abandon();
    let isInDoubt = false;
    for (;;) {
      const reply = await this.attempt(text, this.key);
      const { code } = reply.failure;
      if (!code || code === "ALREADY_COMMITTED" || (code === "STREAM_EXPIRED" && reply.status !== 200)) return reply;
      if (code === "OUTCOME_UNKNOWN") isInDoubt = analysis.mayCommit;
      if (code === REPLACED) {
        // The new cluster may have lost the commit and its key.
        if (isInDoubt) return this.unknown(reply);
        if (body.baton) return refusal(409, "TRANSACTION_ABORTED", `the stream was lost: ${reply.failure.message}`);
        this.clusterId = "";
        continue;
      }
      // The application has seen nothing of a new stream, so its request can start again after any passing failure.
      const startsAgain = !body.baton && RETRYABLE_CODES.has(code) &&
        !(reply.status === 200 && analysis.mayCommitPartly);
      const repeats = startsAgain || code === "OUTCOME_UNKNOWN" || (reply.status !== 200 && UNSETTLED_CODES.has(code));
      if (!repeats) {
        // Only one attempt can run on the stream of a transaction.
        const hasUsedBaton = stream.inTransaction && reply.status === 200 && !RETRYABLE_CODES.has(code);
        return isInDoubt && !hasUsedBaton ? this.settle(reply) : reply;
      }
      if (reply.baton) await this.attempt(JSON.stringify({ baton: reply.baton, requests: [{ type: "close" }] }));
      this.node = undefined;
      if (!await this.backoff.wait()) return isInDoubt ? this.unknown(reply) : this.expired(reply);
    }
  }

  /**
   * A rollback always succeeds, because the server ends a transaction whose client is silent. An error here would
   * replace the one that made the application roll back.
   */
  private async abandon(): Promise<Reply> {
    for (let count = 0; count < ATTEMPTS_TO_ABANDON; count++) {
      const { code } = (await this.attempt(this.pipeline.text)).failure;
      if (!UNSETTLED_CODES.has(code)) break;
    }
    return { status: 200, body: abandonedResponse(this.pipeline.body), failure: { code: "", message: "" } };
  }

  /**
   * An error describes only its own attempt: an earlier one may have committed, or may still be under way. So this
   * uses the key up with an empty transaction. If an attempt has been faster, its stored response is the result.
   */
  private async settle(failed: Reply): Promise<Reply> {
    const revocation = await this.insist(EMPTY_TRANSACTION);
    if (!revocation.failure.code) return failed;
    if (revocation.failure.code !== "IDEMPOTENCY_KEY_REUSED") return this.unknown(revocation);
    // With a baton that names no stream, the server only looks the key up.
    const stored = await this.insist(JSON.stringify({ ...this.pipeline.body, baton: "none" }), true);
    return stored.status === 200 || stored.failure.code === "ALREADY_COMMITTED" ? stored : this.unknown(stored);
  }

  /** Repeats a request with the key until it has a lasting result, or the time is up. */
  private async insist(text: string, acceptsFailedStatements = false): Promise<Reply> {
    for (;;) {
      this.node = undefined;
      const reply = await this.attempt(text, this.key);
      const { code } = reply.failure;
      const isPassing = code === "OUTCOME_UNKNOWN" || RETRYABLE_CODES.has(code);
      if (!isPassing || (acceptsFailedStatements && reply.status === 200) || !await this.backoff.wait()) return reply;
    }
  }

  private unknown(last: Reply): Reply {
    this.session.forget();
    return refusal(500, "OUTCOME_UNKNOWN", "the outcome of the commit is unknown: it may or may not take effect, so " +
      `check the data before you repeat it. The last attempt failed with: ${this.describe(last)}`);
  }

  private expired(last: Reply): Reply {
    if (!UNSETTLED_CODES.has(last.failure.code) && !last.baton) return last;
    return refusal(503, "UNAVAILABLE", `no node could run the request within ${this.backoff.timeoutMs} ms, and its ` +
      `transaction has no effect. The last attempt failed with: ${this.describe(last)}`);
  }

  private describe(reply: Reply): string {
    return reply.failure.message + this.router.identity.describeStrangers();
  }

  private async attempt(text: string, key?: string): Promise<Reply> {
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
      reply = await this.exchange(node, text, key);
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
    this.hasConflicted ||= CONFLICT_CODES.has(code);
    if (code === "OUTCOME_UNKNOWN" || CONFLICT_CODES.has(code)) this.session.forget();
    if (UNSETTLED_CODES.has(code) || code === "TRANSACTION_ABORTED") {
      router.reportFailure(node, isSilence);
      if (reply.status !== 200) this.node = undefined;
    }
    return reply;
  }

  private async exchange(node: Node, body: string, key?: string): Promise<Reply> {
    const { identity } = this.router;
    const { path, signal } = this.pipeline;
    const ticket = this.session.begin(this.hasConflicted);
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
    this.session.end(ticket, answer.headers.get("x-lockstep-position"), identity.id);
    if (!parsed) {
      // A proxy's error page does not tell whether the node got the request.
      const isRefusal = status >= 300 && status < 500 && status !== 408;
      return localFailure(isRefusal ? "NOT_LOCKSTEP" : "OUTCOME_UNKNOWN", `${node.url} responded with status ` +
        `${status} and ${JSON.stringify(answer.body.slice(0, 200))}, which is not a response of Lockstep's protocol`);
    }
    const failure = failures.find(({ code }) => code === "OUTCOME_UNKNOWN") ?? failures[0] ?? { code: "", message: "" };
    return { status, body: answer.body, failure, baton: parsed.baton };
  }
}

function localFailure(code: string, message: string): Reply {
  return { ...refusal(502, code, message), failure: { code, message } };
}
