// Lets js_client_test use the client. Each line of input is a JSON array with a command and its arguments, and each
// line of output has its `value`, or its error's `code` and `message`.
import { createInterface } from "node:readline";
import { Cluster, errorCode } from "lockstep-db";
import type { ChangeOptions, ClusterOptions, Commit, TransactionMode, TransactionOptions } from "lockstep-db";
import { Client, Stream } from "./hrana.js";

let cluster: Cluster;
let client: Client;
let stream: Stream;
let feed: AsyncGenerator<Commit>;
let feedControl: AbortController;
const warnings: string[] = [];
const reads: (string | null)[][] = [];
// If there are any, each response to a request with a key gets the next of these as its X-Lockstep-Position.
let positions: (string | null)[] = [];
// In this many further responses, SQLITE_ERROR becomes a conflict.
let fakeConflicts = 0;
// Each further request with a key gets the next of these. It is not sent unless the entry is null.
let refusals: ([code: string, reason: string] | null)[] = [];

async function observedFetch(url: string, init: RequestInit): Promise<Response> {
  const sent = new Headers(init.headers);
  if (!sent.has("idempotency-key")) return fetch(url, init);
  reads.push([sent.get("x-lockstep-read-level"), sent.get("x-lockstep-position")]);
  const [code, reason = ""] = refusals.shift() ?? [];
  if (code) {
    return new Response(JSON.stringify({ code, message: "refused" }),
      { status: code === "OUTCOME_UNKNOWN" ? 500 : 409, headers: { "x-lockstep-reason": reason } });
  }
  const response = await fetch(url, init);
  if (fakeConflicts-- > 0) {
    return new Response((await response.text()).replace("SQLITE_ERROR", "SQLITE_BUSY_SNAPSHOT"), response);
  }
  const position = positions.shift();
  if (position === undefined) return response;
  const headers = new Headers(response.headers);
  headers.delete("x-lockstep-position");
  if (position) headers.set("x-lockstep-position", position);
  return new Response(await response.text(), { status: response.status, headers });
}

const commands = {
  connect(hosts: string, options: ClusterOptions) {
    cluster = new Cluster(hosts, { fetch: observedFetch, onWarning: (text) => warnings.push(text), ...options });
    client = new Client(cluster);
  },
  async fetch(path: string, init: RequestInit) {
    const response = await cluster.fetch(cluster.url + path, init);
    return [response.status, await response.text()];
  },
  execute: (...statements: string[]) => client.execute(...statements),
  async begin(mode: Exclude<TransactionMode, "exclusive">) { stream = await client.transaction(mode); },
  run: (...statements: string[]) => stream.run(statements),
  commit: () => stream.commit(),
  rollback: () => stream.rollback(),
  /** In the first `conflicts` attempts, another stream runs `rival` after the first statement. Returns the attempts. */
  async transaction(statements: string[], options: TransactionOptions, rival = "", conflicts = 0) {
    let attempts = 0;
    return cluster.transaction(client, async (tx) => {
      attempts++;
      for (const sql of statements) {
        await tx.run([sql]);
        if (sql === statements[0] && attempts <= conflicts) await client.execute(rival);
      }
      return attempts;
    }, options);
  },
  /** In the first `rivalAttempts` attempts, another stream changes `t` after the read. Returns the attempts. */
  async retryAgainstRival(rivalAttempts: number) {
    let attempts = 0;
    return cluster.retry(async () => {
      const tx = await client.transaction("deferred");
      await tx.run(["SELECT count(*) FROM t"]);
      if (++attempts <= rivalAttempts) await client.execute("INSERT INTO t VALUES(0)");
      await tx.run(["INSERT INTO t VALUES(1)", "COMMIT"]).finally(() => tx.rollback().catch(() => undefined));
      return attempts;
    });
  },
  together: (...statements: string[]) => Promise.all(statements.map((sql) => client.execute(sql))),
  follow(options: ChangeOptions) {
    feedControl = new AbortController();
    feed = cluster.changes({ ...options, signal: feedControl.signal });
  },
  next: async () => (await feed.next()).value,
  /** A garbage collection makes the `fetch` of Node.js 18 ignore its signal. */
  abortWhileWaiting() {
    for (const delayMs of [20, 60]) setTimeout(() => gc(), delayMs);
    setTimeout(() => feedControl.abort(new Error("enough")), 100);
    return feed.next();
  },
  abortRequest(body: string) {
    const control = new AbortController();
    for (const delayMs of [200, 250]) setTimeout(() => gc(), delayMs);
    setTimeout(() => control.abort(new Error("enough")), 300);
    return Promise.race([cluster.fetch(`${cluster.url}/v2/pipeline`, { method: "POST", body, signal: control.signal }),
      new Promise((resolve) => setTimeout(resolve, 20_000))]);
  },
  warnings: () => warnings.splice(0),
  reads: () => reads.splice(0),
  givePositions(...given: (string | null)[]) { positions = given; },
  giveConflicts(count: number) { fakeConflicts = count; },
  giveRefusals(...given: typeof refusals) { refusals = given; },
  readPosition: () => cluster.readPosition(),
  readAfter: (position?: string) => cluster.readAfter(position),
};

function showTypes(_: string, value: unknown): unknown {
  if (typeof value === "bigint") return `${value}n`;
  return value instanceof Uint8Array ? `bytes ${value}` : value;
}

async function serve(): Promise<void> {
  for await (const line of createInterface({ input: process.stdin })) {
    const [name, ...values] = JSON.parse(line);
    try {
      const command = commands[name as keyof typeof commands] as (...given: unknown[]) => unknown;
      console.log(JSON.stringify({ value: await command(...values) ?? null }, showTypes));
    } catch (error) {
      console.log(JSON.stringify({ code: errorCode(error) ?? "", message: (error as Error).message }));
    }
  }
}

void serve();
