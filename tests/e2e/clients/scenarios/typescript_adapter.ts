// Lets the scenarios use the TypeScript client, with the requests that libSQL's client sends for the calls of the same
// names. adapters.py describes the protocol.
/// <reference path="../js/node.d.ts" />
import { createInterface } from "node:readline";
import { Cluster, errorCode, isRetryable } from "lockstep-db";
import { Client } from "../js/hrana.js";
import type { Stream } from "../js/hrana.js";

interface Options {
  addresses: string;
  timeout: number;
  node_timeout: number;
  prefer_first: boolean;
  foreign_keys: boolean;
}

let cluster: Cluster;
let client: Client;
let tx: Stream | undefined;
let call = new AbortController();

// The fetch of Debian 12's Node.js 18 holds its AbortController only weakly, and so cannot close its connection after a
// garbage collection. Strong references keep the cancellation scenarios from depending on when one happens.
Object.assign(globalThis, {
  WeakRef: function (target: object) { return { deref: () => target }; },
});

function fail(error: { code: string; message: string }): never {
  throw Object.assign(new Error(error.message), { code: error.code });
}

/** Runs one request on a stream of its own, and returns its result. */
async function runAlone(request: object) {
  const body = JSON.stringify({ requests: [request, { type: "close" }] });
  const response = await cluster.fetch(`${cluster.url}/v2/pipeline`, { method: "POST", body });
  const reply = await response.json();
  if (!response.ok) fail(reply);
  return (reply.results[0].response ?? fail(reply.results[0].error)).result;
}

function execute(sql: string) {
  return runAlone({ type: "execute", stmt: { sql, want_rows: true } });
}

async function runEach(stream: Stream, statements: string[]): Promise<void> {
  for (const sql of statements) await stream.run([sql]);
}

async function end(how: "commit" | "rollback"): Promise<void> {
  const ending = tx;
  tx = undefined;
  await ending?.[how]();
}

const commands = {
  connect(options: Options) {
    cluster = new Cluster(options.addresses, {
      timeoutMs: 1000 * options.timeout, nodeTimeoutMs: 1000 * options.node_timeout, onWarning: () => undefined,
      preferFirst: options.prefer_first, ...options.foreign_keys ? { foreignKeys: true } : {},
    });
    // libSQL's client has no signal, so an application adds one to its fetch.
    const { fetch } = cluster;
    Object.assign(cluster, {
      fetch: (input: Request, init?: RequestInit) => fetch(input, { ...init, signal: call.signal }),
    });
    client = new Client(cluster);
  },
  close: () => end("rollback"),
  async sql(sql: string) {
    if (tx) return tx.run([sql]);
    const rows: { type: string; value?: string }[][] = (await execute(sql)).rows;
    return rows.map((row) => row.map(({ type, value }) => type === "integer" ? Number(value) : value ?? null));
  },
  key: async (sql: string) => Number((await execute(sql)).last_insert_rowid),
  script: (sql: string) => tx ? tx.executeMultiple(sql) : runAlone({ type: "sequence", sql }),
  async begin() { tx = await client.transaction("deferred"); },
  commit: () => end("commit"),
  rollback: () => end("rollback"),
  transaction: (statements: string[]) =>
    cluster.transaction(client, (stream) => runEach(stream, statements), { mode: "deferred" }),
  retry: (statements: string[]) => cluster.retry(async () => {
    const stream = await client.transaction("deferred");
    try {
      await runEach(stream, statements);
      await stream.commit();
    } finally {
      await stream.rollback();
    }
  }),
  async batch(statements: string[]) {
    const steps: object[] = ["BEGIN DEFERRED", ...statements, "COMMIT"]
      .map((sql, index) => ({ stmt: { sql }, condition: index > 0 ? { type: "ok", step: index - 1 } : undefined }));
    steps.push({ stmt: { sql: "ROLLBACK" }, condition: { type: "not", cond: { type: "ok", step: steps.length - 1 } } });
    const result = await runAlone({ type: "batch", batch: { steps } });
    result.step_errors.slice(0, -1).filter(Boolean).forEach(fail);
  },
};

function describe(error: unknown): object {
  const code = errorCode(error) ?? "";
  const kind = error === call.signal.reason ? "cancelled"
    : code === "OUTCOME_UNKNOWN" ? "unknown" : isRetryable(error) ? "retryable" : "error";
  return { kind, code, message: (error as Error).message };
}

/** A Request of Node.js 18 stops following its signal once it has been collected, which the client must survive. */
function cancel(): void {
  gc();
  setTimeout(() => call.abort());
}

async function serve(): Promise<void> {
  (process as unknown as { on(name: string, handler: () => void): void }).on("SIGINT", cancel);
  for await (const line of createInterface({ input: process.stdin })) {
    const [name, argument] = JSON.parse(line);
    const command = commands[name as keyof typeof commands] as (given: unknown) => unknown;
    call = new AbortController();
    try {
      console.log(JSON.stringify({ value: await command(argument) ?? null }));
    } catch (error) {
      console.log(JSON.stringify(describe(error)));
    }
  }
}

void serve();
