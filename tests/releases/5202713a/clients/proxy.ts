// A program for release 0.7.0 whose first write meets a proxy that responds to everything with status 502.
import { Cluster } from "lockstep-db";
import { Client, address } from "../../clients/libsql.js";

let isDown = true;
const proxy: typeof fetch = async (url, init) =>
  isDown ? new Response("Bad Gateway", { status: 502 }) : fetch(url, init);

async function main(): Promise<void> {
  const db = new Client(new Cluster(address, { preferFirst: true, timeoutMs: 1000, fetch: proxy }));
  console.log("while the proxy fails:", await db.execute("CREATE TABLE t AS SELECT 'first' AS v"));
  isDown = false;
  await db.execute("CREATE TABLE t AS SELECT 'second' AS v");
  console.log("afterwards:", await db.execute("SELECT v FROM t"));
}

void main();
