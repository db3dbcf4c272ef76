// HTTP requests to one address. A request may take any time for as long as health checks show that its node is alive.
import { causesOf, errorCode } from "./errors.js";
import type { Settings } from "./options.js";

const CHECK_INTERVAL_MS = 1_000;
// One denial may come from a node that has just started, or that has missed some messages.
const DENIALS_BEFORE_LEAVING = 2;
const TOKENS_MAX = 16;
const UNSENT_CODES = new Set(["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT"]);
const TLS_REFUSAL = /CERT|^UNABLE_TO_VERIFY|^ERR_SSL_WRONG_VERSION/;

/** No whole response arrived. Unless `wasSent` is false, the request may have been executed. */
export class NetworkError extends Error {
  readonly isRefusal: boolean;
  readonly isTlsRefusal: boolean;
  wasSent: boolean;

  constructor(node: Node, cause: unknown, readonly isSilence: boolean) {
    const code = isSilence ? "" : errorCode(cause) ?? "";
    const detail = causesOf(cause).map((each) => each.message).filter((text) => text).pop();
    super(`${node.url}: ${isSilence ? "the node is silent" : detail ?? String(cause)}${code && ` (${code})`}`);
    this.isRefusal = code === "ECONNREFUSED";
    this.isTlsRefusal = TLS_REFUSAL.test(code);
    this.wasSent = !this.isTlsRefusal && !UNSENT_CODES.has(code);
  }
}

export interface Answer {
  status: number;
  headers: Headers;
  body: string;
  /** It is empty with release 0.3.0, with status 401, and at a node that has no cluster yet. */
  clusterId: string;
  /** The node is the only member of a cluster that did not come from a forced recovery. */
  isAlone: boolean;
}

export function answerOf({ status, headers }: Response, body: string): Answer {
  const clusterId = headers.get("x-lockstep-cluster-id") ?? "";
  return { status, headers, body, clusterId, isAlone: headers.get("x-lockstep-alone") === "true" };
}

/**
 * Yields the body of a response, or throws once `signal` is aborted. After a garbage collection, the `fetch` of
 * Node.js 18 ignores its signal while the body arrives, so this closes the connection itself.
 */
export async function* readBody({ body }: Response, signal: AbortSignal): AsyncGenerator<string, void, undefined> {
  if (!body) return;
  const reader = body.getReader();
  const decoder = new TextDecoder();
  signal.addEventListener("abort", () => void reader.cancel().catch(() => undefined));
  while (!signal.aborted) {
    const { done, value } = await reader.read();
    if (signal.aborted) break;
    yield decoder.decode(value, { stream: !done });
    if (done) return;
  }
  throw signal.reason;
}

export async function readText(response: Response, signal: AbortSignal): Promise<string> {
  let text = "";
  for await (const piece of readBody(response, signal)) text += piece;
  return text;
}

/** That `fetch` can ignore its signal before the headers arrive too. A late response is then discarded. */
function untilAborted(response: Promise<Response>, signal: AbortSignal): Promise<Response> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      reject(signal.reason);
      response.then(({ body }) => body?.cancel()).catch(() => undefined);
    };
    signal.addEventListener("abort", abort);
    void response.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

export interface Outgoing {
  path: string;
  headers?: Record<string, string>;
  body?: string;
  /** Without it, the response must arrive within the node timeout. */
  mayBeSlow?: boolean;
  signal?: AbortSignal | undefined;
}

export class Node {
  // The names of the nodes that have responded at this address. A load balancer leads to several.
  private readonly tokens = new Set<string>();
  private readonly checks = new Map<string, Promise<"alive" | "denied" | "silent">>();
  private hasResponded = false;

  constructor(readonly url: string, private readonly settings: Settings) {}

  /** Resolves once the headers have arrived. */
  open({ path, headers, body, signal }: Outgoing): Promise<Response> {
    const { authorization, fetch: send } = this.settings;
    const response = send(this.url + path, {
      method: body === undefined ? "GET" : "POST",
      headers: {
        "x-lockstep-options": "identity, index, resume",
        ...(authorization ? { authorization } : {}),
        ...(body === undefined ? {} : { "content-type": "application/json" }),
        ...headers,
      },
      body,
      redirect: "manual",
      signal,
    });
    return signal ? untilAborted(response, signal) : response;
  }

  /** Returns the whole response. Throws a NetworkError, or the reason of the request's signal. */
  async exchange(request: Outgoing): Promise<Answer> {
    const { signal } = request;
    // The first fetch of Node.js 18 and 20 never ends if the peer closes the connection at once, and health checks
    // would not notice that. So the first request has a time limit. It also tells the node's name.
    if (request.mayBeSlow && !this.hasResponded) {
      await this.exchange({ path: "/health", signal }).catch((error) => {
        if (error instanceof NetworkError) error.wasSent = false;
        throw error;
      });
    }
    if (signal?.aborted) throw signal.reason;
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    signal?.addEventListener("abort", abort);
    const stopWatching = this.watch(request.mayBeSlow === true, abort);
    try {
      const response = await this.open({ ...request, signal: controller.signal });
      this.hasResponded = true;
      const token = response.headers.get("x-lockstep-node");
      if (token && this.tokens.size < TOKENS_MAX) this.tokens.add(token);
      return answerOf(response, await readText(response, controller.signal));
    } catch (error) {
      throw signal?.aborted ? signal.reason : new NetworkError(this, error, controller.signal.aborted);
    } finally {
      stopWatching();
      signal?.removeEventListener("abort", abort);
    }
  }

  /** Gets status 200 from the leader, and 301 from a follower that knows one. It needs only the query permission. */
  askRole(clusterId: string): Promise<Answer> {
    const headers: Record<string, string> = clusterId ? { "x-lockstep-cluster-id": clusterId } : {};
    return this.exchange({ path: "/v3/pipeline?redirect", headers, body: '{"requests":[{"type":"close"}]}' });
  }

  /**
   * Calls `onSilence` if the request's node seems frozen or out of reach. Returns the function that ends the watch.
   *
   * `fetch` does not tell which connection a request uses. So every node behind the address is a suspect, until it
   * has been found unreachable once.
   */
  private watch(mayBeSlow: boolean, onSilence: () => void): () => void {
    const { nodeTimeoutMs } = this.settings;
    const intervalMs = Math.min(CHECK_INTERVAL_MS, nodeTimeoutMs);
    const denials = new Map([...this.tokens].map((token) => [token, 0]));
    if (denials.size === 0) denials.set("", 0);
    let isOver = false;
    const check = async (): Promise<void> => {
      for (const [token, count] of denials) {
        const health = await this.checkHealth(token);
        if (isOver) return;
        if (health === "silent") return onSilence();
        denials.set(token, health === "denied" ? count + 1 : 0);
        if (denials.get(token) === DENIALS_BEFORE_LEAVING) {
          this.tokens.delete(token);
          return onSilence();
        }
      }
      timer = setTimeout(check, intervalMs);
    };
    let timer = mayBeSlow ? setTimeout(check, intervalMs) : setTimeout(onSilence, nodeTimeoutMs);
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }

  /** The requests that wait at the same time share one check. */
  private checkHealth(token: string): Promise<"alive" | "denied" | "silent"> {
    const check = this.checks.get(token) ?? this
      .exchange({ path: "/health", headers: token ? { "x-lockstep-node": token } : {} })
      .then(({ headers }) => headers.get("x-lockstep-node-reachable") === "false" ? "denied" : "alive",
        // A stopping node refuses connections while it finishes its requests.
        (error: NetworkError) => error.isRefusal ? "alive" : "silent")
      .finally(() => this.checks.delete(token));
    this.checks.set(token, check);
    return check;
  }
}
