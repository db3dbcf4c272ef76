// A small Hrana client that sends plain requests through a `fetch`. Its transactions have the methods of libSQL's.
import type { Cluster, TransactionSource } from "lockstep-db";

const BEGIN = { write: "BEGIN IMMEDIATE", read: "BEGIN TRANSACTION READONLY", deferred: "BEGIN DEFERRED" };

export type Rows = (string | number | null)[][];

interface Result {
  rows: { type: string; value?: string | number }[][];
}

function fail(error: { code: string; message: string }): never {
  throw Object.assign(new Error(error.message), { code: error.code });
}

export class Stream {
  private baton: string | null = null;
  private isClosed = false;

  /** `begin` goes with the first request. */
  constructor(private readonly cluster: Cluster, private begin?: string) {}

  /** Runs statements until one fails, and returns the rows of the last. */
  async run(statements: string[], closes = false): Promise<Rows> {
    const steps = [...this.begin ? [this.begin] : [], ...statements]
      .map((sql, index) => ({ stmt: { sql }, condition: index > 0 ? { type: "ok", step: index - 1 } : null }));
    this.begin = undefined;
    const { result } = await this.send({ type: "batch", batch: { steps } }, closes);
    result.step_errors.filter(Boolean).forEach(fail);
    const { rows }: Result = result.step_results.pop();
    return rows.map((row) => row.map(({ type, value }) => type === "integer" ? Number(value) : value ?? null));
  }

  async executeMultiple(sql: string): Promise<void> {
    if (this.begin) await this.run([]);
    await this.send({ type: "sequence", sql }, false);
  }

  async commit(): Promise<void> {
    await this.send({ type: "execute", stmt: { sql: "COMMIT" } }, true);
  }

  async rollback(): Promise<void> {
    if (!this.isClosed) await this.send({ type: "execute", stmt: { sql: "ROLLBACK" } }, true);
  }

  private async send(request: object, closes: boolean) {
    if (this.isClosed) fail({ code: "TRANSACTION_CLOSED", message: "the stream is closed" });
    this.isClosed = true;
    const response = await this.cluster.fetch(new Request(`${this.cluster.url}/v2/pipeline`, {
      method: "POST",
      body: JSON.stringify({ baton: this.baton, requests: closes ? [request, { type: "close" }] : [request] }),
    }));
    const body = await response.json();
    if (!response.ok) fail(body);
    this.baton = body.baton;
    this.isClosed = closes;
    return body.results[0].response ?? fail(body.results[0].error);
  }
}

export class Client implements TransactionSource<Stream> {
  constructor(private readonly cluster: Cluster) {}

  execute(...statements: string[]): Promise<Rows> {
    return new Stream(this.cluster).run(statements, true);
  }

  async transaction(mode: keyof typeof BEGIN = "write"): Promise<Stream> {
    return new Stream(this.cluster, BEGIN[mode]);
  }
}
