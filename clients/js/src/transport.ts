// The `fetch` that a Hrana client uses in place of one node. It keeps the state of the streams and of the connection
// that they stand for. It reports its own failures as errors of the protocol, so that they reach the application
// with a code.
import { randomUUID } from "node:crypto";
import { Call, refusal } from "./call.js";
import type { Reply, Route, Services } from "./call.js";
import { abandonedResponse, closes, failedResponse, fromJson, toJson } from "./pipeline.js";
import type { Failure, PipelineBody, PipelineResponse } from "./pipeline.js";
import { Plan } from "./plan.js";
import type { StreamState } from "./plan.js";
import type { Pragmas } from "./pragmas.js";
import { COUNTERS } from "./statements.js";
import type { WriteLock } from "./write_lock.js";

type Answer = Pick<Reply, "status" | "body">;

interface Stream extends StreamState, Route {
  /** The server has ended the stream after a commit. The client has made up its baton, and opens a new one. */
  isReplaced?: boolean;
}

// Beyond this, the oldest stream is forgotten. It then counts as a transaction that may have ended.
const STREAMS_MAX = 10_000;
const FORGOTTEN: Stream =
  { isTransaction: true, inTransaction: false, mayRollBack: false, unknownCounters: [], stored: new Map() };
// This baton stands for a stream that has expired. Its requests go to no node.
const EXPIRED_BATON = "expired";
const EXPIRED = {
  code: "STREAM_EXPIRED", message: "the stream has expired, and its transaction has no effect; run it again",
};
const PATHS = ["/v2/pipeline", "/v3/pipeline"];
const REFUSED_HEADERS = {
  "authorization": "pass user and password to the Cluster, and no authToken to createClient",
  "idempotency-key": "the client makes its own keys",
};
const MIGRATION_WARNING = "migrate() leaves foreign keys as it found them, whereas on a file it turns them on. This " +
  "program has chosen no value, so the cluster's setting applies, which is off by default. Pass foreignKeys: true " +
  "or foreignKeys: false to the Cluster";

export class Transport {
  private readonly streams = new Map<unknown, Stream>();
  private hasChangedRows = false;
  private hasWarnedOfMigration = false;
  // A running request that only sets PRAGMAs. On a file they apply at once, even if their call is not awaited.
  private setting: Promise<unknown> | undefined;

  /** `pragmas` is replaced and never changed, because a running request keeps the values that it began with. */
  constructor(private readonly services: Services, private readonly writeLock: WriteLock, private pragmas: Pragmas,
    private readonly warn: (message: string) => void) {}

  async fetch(input: string | URL | Request, init?: RequestInit): Promise<Response> {
    const isRequest = typeof input === "object" && "text" in input;
    const request = isRequest && !init ? input : new Request(input, init);
    // After a garbage collection, a Request of Node.js 18 no longer follows the signal that it was given.
    const { status, body } = await this.receive(request, init?.signal ?? request.signal);
    // libSQL's client reads an error's code only with exactly this type.
    return new Response(body, { status, headers: { "content-type": "application/json" } });
  }

  private async receive(request: Request, signal: AbortSignal): Promise<Answer> {
    const path = new URL(request.url).pathname;
    if (request.method !== "POST" || !PATHS.includes(path)) {
      return refusal(404, "INVALID_REQUEST", `this fetch serves only POST ${PATHS.join(" and ")}, not ` +
        `${request.method} ${path}`);
    }
    for (const [name, advice] of Object.entries(REFUSED_HEADERS)) {
      if (request.headers.has(name)) return refusal(400, "INVALID_REQUEST", `unexpected header ${name}: ${advice}`);
    }
    const text = await request.text();
    let body: PipelineBody, stream: Stream, plan: Plan;
    try {
      body = fromJson(text);
      while (!body.baton && this.setting) await this.setting;
      stream = this.streamOf(body.baton);
      plan = this.plan(stream.isReplaced ? { ...body, baton: null } : body, stream);
    } catch (error) {
      return refusal(400, "INVALID_REQUEST", `the body is not a Hrana pipeline in JSON: ${error}`);
    }
    if (body.baton === EXPIRED_BATON) {
      return plan.onlyAbandons ? { status: 200, body: abandonedResponse(body) } : expired(body, EXPIRED);
    }
    if (plan.refusal) return refusal(400, "INVALID_REQUEST", plan.refusal);
    if (plan.isMigration && !this.pragmas.has("foreign_keys") && !this.hasWarnedOfMigration) {
      this.hasWarnedOfMigration = true;
      this.warn(MIGRATION_WARNING);
    }
    this.streams.delete(body.baton);
    this.hasChangedRows ||= plan.changesRows;
    const call = new Call(this.services, {
      path, text: plan.isRewritten || stream.isReplaced ? toJson(plan.body) : text, plan, route: stream,
      signal,
    });
    const answer = this.run(call, plan);
    if (plan.onlySetsPragmas && !body.baton) {
      this.setting = answer.catch(() => undefined).then(() => { this.setting = undefined; });
    }
    return answer;
  }

  private streamOf(baton: unknown): Stream {
    if (baton === EXPIRED_BATON) return { ...FORGOTTEN, mayRollBack: true };
    if (baton) return this.streams.get(baton) ?? FORGOTTEN;
    // Within one stream, the difference of two values of total_changes() is right.
    const unknownCounters = this.hasChangedRows ? ["last_insert_rowid", "changes"] : [];
    return { inTransaction: false, mayRollBack: false, unknownCounters, stored: new Map() };
  }

  private plan(body: PipelineBody, stream: Stream): Plan {
    // A request that closes its stream takes the lock by itself when it has to.
    const takesLock = !body.baton && !closes(body) && this.writeLock.claim();
    return new Plan(body, stream, this.pragmas, takesLock);
  }

  private async run(call: Call, plan: Plan): Promise<Answer> {
    const reply = await call.run();
    if (reply.status !== 200 && reply.failure.code === EXPIRED.code) return expired(plan.original, reply.failure);
    if (!reply.response) return reply;
    const { results, after, pragmas } = plan.finish(reply.response);
    if (pragmas.size > 0) this.pragmas = new Map([...this.pragmas, ...pragmas]);
    const response: PipelineResponse = { ...reply.response, results };
    // Without a baton, libSQL's client would send its next statement to a new stream, where it commits by itself.
    const isReplaced = !response.baton && !closes(plan.original);
    if (isReplaced) {
      response.baton = randomUUID();
      this.remember(response.baton,
        { ...after, inTransaction: false, unknownCounters: COUNTERS, isReplaced, owner: undefined, clusterId: "" });
    } else if (response.baton) {
      this.remember(response.baton, { ...after, isReplaced, owner: call.node, clusterId: call.clusterId });
    }
    return plan.isRewritten || isReplaced ? { status: 200, body: toJson(response) } : reply;
  }

  private remember(baton: string, stream: Stream): void {
    const [oldest] = this.streams.keys();
    if (this.streams.size >= STREAMS_MAX) this.streams.delete(oldest);
    this.streams.set(baton, stream);
  }
}

/**
 * Reports the loss of a stream inside status 200. After any other status, libSQL's client fails later statements with
 * TRANSACTION_CLOSED, which is not retryable, and Drizzle's ROLLBACK TO would replace the first error with that one.
 */
function expired(body: PipelineBody, failure: Failure): Answer {
  return { status: 200, body: failedResponse(body, failure, EXPIRED_BATON) };
}
