// The `fetch` that a Hrana client uses in place of one node. It passes bodies on unchanged, and reports its own
// failures as errors of the protocol, so that they reach the application with a code.
import { Call, refusal } from "./call.js";
import type { Reply, Stream } from "./call.js";
import { NEW_STREAM, abandonedResponse, analyse, failedResponse } from "./pipeline.js";
import type { Failure, PipelineBody } from "./pipeline.js";
import type { Router } from "./router.js";
import type { Session } from "./session.js";

// Beyond this, the oldest stream is forgotten. It still works, but its requests all count as possible commits.
const STREAMS_MAX = 10_000;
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

export class Transport {
  private readonly streams = new Map<unknown, Stream>();

  constructor(private readonly router: Router, private readonly session: Session, private readonly timeoutMs: number) {}

  async fetch(input: string | URL | Request, init?: RequestInit): Promise<Response> {
    const isRequest = typeof input === "object" && "text" in input;
    const { status, body } = await this.send(isRequest && !init ? input : new Request(input, init));
    // libSQL's client reads an error's code only with exactly this type.
    return new Response(body, { status, headers: { "content-type": "application/json" } });
  }

  private async send(request: Request): Promise<Pick<Reply, "status" | "body">> {
    const path = new URL(request.url).pathname;
    if (request.method !== "POST" || !PATHS.includes(path)) {
      return refusal(404, "INVALID_REQUEST", `this fetch serves only POST ${PATHS.join(" and ")}, not ` +
        `${request.method} ${path}`);
    }
    for (const [name, advice] of Object.entries(REFUSED_HEADERS)) {
      if (request.headers.has(name)) return refusal(400, "INVALID_REQUEST", `unexpected header ${name}: ${advice}`);
    }
    const text = await request.text();
    let body: PipelineBody, stream: Stream, analysis;
    try {
      body = JSON.parse(text);
      stream = this.streams.get(body.baton) ?? NEW_STREAM;
      analysis = analyse(body, stream);
    } catch (error) {
      return refusal(400, "INVALID_REQUEST", `the body is not a Hrana pipeline in JSON: ${error}`);
    }
    if (body.baton === EXPIRED_BATON) {
      return analysis.onlyAbandons ? { status: 200, body: abandonedResponse(body) } : expired(body, EXPIRED);
    }
    this.streams.delete(body.baton);
    const pipeline = { path, text, body, analysis, stream, signal: request.signal };
    const call = new Call(this.router, this.session, this.timeoutMs, pipeline);
    const reply = await call.run();
    if (reply.status !== 200 && reply.failure.code === EXPIRED.code) return expired(body, reply.failure);
    if (reply.baton) {
      const { stored, inTransaction } = analysis.after;
      // A failed statement may have been the BEGIN, or may have rolled the transaction back.
      this.remember(reply.baton, {
        stored, inTransaction: inTransaction && !reply.failure.code, owner: call.node, clusterId: call.clusterId,
      });
    }
    return reply;
  }

  private remember(baton: string, stream: Stream): void {
    if (this.streams.size >= STREAMS_MAX) this.streams.delete(this.streams.keys().next().value);
    this.streams.set(baton, stream);
  }
}

/**
 * Reports the loss of a stream inside status 200. After any other status, libSQL's client fails later statements with
 * TRANSACTION_CLOSED, which is not retryable, and Drizzle's ROLLBACK TO would replace the first error with that one.
 */
function expired(body: PipelineBody, failure: Failure): Pick<Reply, "status" | "body"> {
  return { status: 200, body: failedResponse(body, failure, EXPIRED_BATON) };
}
