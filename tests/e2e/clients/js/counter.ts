// An application for `lockstep-sim test`. Two workers raise one counter and log each step, in transactions and in
// single requests. It fails unless the counter, the log and the change feed have every step exactly once.
// With the argument --without-keys it sends only single requests and drops their keys, which the simulator must expose.
import { Cluster } from "lockstep-db";
import { Client } from "./hrana.js";

const STEPS = 4;
const dropsKeys = process.argv.includes("--without-keys");

function fetchWithoutKey(url: string, init: RequestInit): Promise<Response> {
  const headers = new Headers(init.headers);
  headers.delete("idempotency-key");
  return fetch(url, { ...init, headers });
}

const cluster = new Cluster(process.env.LOCKSTEP_URLS ?? "", {
  readLevel: Number(process.env.LOCKSTEP_SIM_SEED) % 3 === 0 ? "session" : "linearizable",
  fetch: dropsKeys ? fetchWithoutKey : undefined,
});
const client = new Client(cluster);

function expect(what: string, found: unknown, wanted: unknown): void {
  if (JSON.stringify(found) === JSON.stringify(wanted)) return;
  throw new Error(`${what} is ${JSON.stringify(found)} instead of ${JSON.stringify(wanted)}`);
}

async function work(worker: number): Promise<void> {
  for (let step = worker * STEPS; step < (worker + 1) * STEPS; step++) {
    const log = `INSERT INTO log VALUES(${step})`;
    if (step % 2 === 1 || dropsKeys) {
      await client.execute("BEGIN", "UPDATE counter SET n = n + 1", log, "COMMIT");
    } else {
      await cluster.transaction(client, async (tx) => {
        const count = Number((await tx.run(["SELECT n FROM counter"]))[0]);
        await tx.run([`UPDATE counter SET n = ${count + 1}`, log]);
      }, { mode: worker === 0 ? "deferred" : "write" });
    }
    expect(`the count of step ${step}`, await client.execute(`SELECT count(*) FROM log WHERE step = ${step}`), [[1]]);
  }
}

async function main(): Promise<void> {
  await client.execute("CREATE TABLE IF NOT EXISTS counter AS SELECT 0 AS n", "CREATE TABLE IF NOT EXISTS log(step)");
  await Promise.all([work(0), work(1)]);
  expect("the counter", await client.execute("SELECT n FROM counter"), [[2 * STEPS]]);
  const fed = [];
  for await (const { events } of cluster.changes({ since: 0, tables: ["log"] })) {
    fed.push(...events.filter(({ op }) => op === "INSERT").map(({ after }) => [after?.step]));
    if (fed.length >= 2 * STEPS) break;
  }
  expect("the feed", fed, await client.execute("SELECT step FROM log ORDER BY rowid"));
}

// The simulator shows only the last lines of the output, so the message must follow the stack.
main().catch((error: Error) => {
  console.error(`${error.stack}\n${error.message}`);
  process.exit(1);
});
