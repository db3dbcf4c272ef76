// Stands in for @libsql/client in the programs of the releases. It sends the requests that the library sends.
import type { Cluster } from "lockstep-db";

declare const process: { argv: string[] };

/** The node that check_clients.py has started for the program. */
export const address = process.argv[2] as string;

export class Client {
  constructor(private readonly cluster: Cluster) {}

  /** Returns the rows as text, such as "1|a 2|b", or else the code of the error. */
  async execute(sql: string): Promise<string> {
    const { response, error } = await this.send({ type: "execute", stmt: { sql } });
    const rows: { value?: unknown }[][] = response?.result.rows;
    return error?.code ?? rows.map((row) => row.map(({ value }) => value).join("|")).join(" ");
  }

  /** Returns "ok", or the code of the first error. */
  async migrate(statements: string[]): Promise<string> {
    const steps: object[] = [{ stmt: { sql: "PRAGMA foreign_keys=off" } }, { stmt: { sql: "BEGIN DEFERRED" } }];
    const afterLast = (): object => ({ type: "ok", step: steps.length - 1 });
    for (const sql of [...statements, "COMMIT"]) steps.push({ stmt: { sql }, condition: afterLast() });
    steps.push({ stmt: { sql: "ROLLBACK" }, condition: { type: "not", cond: afterLast() } });
    steps.push({ stmt: { sql: "PRAGMA foreign_keys=on" } });
    const { response, error } = await this.send({ type: "batch", batch: { steps } });
    return (error ?? response.result.step_errors.find(Boolean))?.code ?? "ok";
  }

  private async send(request: object) {
    const response = await this.cluster.fetch(new Request(`${this.cluster.url}/v2/pipeline`, {
      method: "POST", body: JSON.stringify({ requests: [request, { type: "close" }] }),
    }));
    const body = await response.json();
    return response.ok ? body.results[0] : { error: body };
  }
}
