// A stand-in for the calls of @libsql/client/http that the TypeScript guide makes, because Debian lacks that package.
const BEGIN = { write: "BEGIN IMMEDIATE", read: "BEGIN TRANSACTION READONLY", deferred: "BEGIN DEFERRED" };

type Mode = keyof typeof BEGIN;
type Value = string | number;
type Statement = string | { sql: string; args: Value[] };
type ResultSet = { rows: Record<string, Value>[] };
type Config = { url: string; fetch: (url: string, init: RequestInit) => Promise<Response> };

function encode(statement: Statement): object {
  if (typeof statement === "string") return { sql: statement };
  const args = statement.args.map((value) => ({ type: typeof value === "number" ? "float" : "text", value }));
  return { sql: statement.sql, args };
}

function decode(result: { cols: { name: string }[]; rows: { type: string; value: Value }[][] }): ResultSet {
  const rows = result.rows.map((row) => Object.fromEntries(
    row.map(({ type, value }, column) => [result.cols[column]?.name, type === "integer" ? Number(value) : value])));
  return { rows };
}

/** Returns a function that runs statements on one stream until one fails, and gives the result of the last. */
function openStream({ url, fetch }: Config) {
  let baton: string | null = null;
  return async (statements: Statement[], closes: boolean): Promise<ResultSet> => {
    const steps = statements.map((statement, index) =>
      ({ stmt: encode(statement), condition: index > 0 ? { type: "ok", step: index - 1 } : null }));
    const requests = [{ type: "batch", batch: { steps } }, ...closes ? [{ type: "close" }] : []];
    const response = await fetch(`${url}/v2/pipeline`, { method: "POST", body: JSON.stringify({ baton, requests }) });
    const body = await response.json();
    baton = body.baton ?? baton;
    const result = body.results?.[0].response?.result;
    const error = result ? result.step_errors.find(Boolean) : body.results?.[0].error ?? body;
    if (error) throw Object.assign(new Error(error.message), { code: error.code });
    return decode(result.step_results.pop());
  };
}

export function createClient(config: Config) {
  return {
    execute: (statement: Statement) => openStream(config)([statement], true),
    async batch(statements: Statement[], mode: Mode) {
      await openStream(config)([BEGIN[mode], ...statements, "COMMIT"], true);
    },
    async transaction(mode: Mode = "write") {
      const run = openStream(config);
      const unsent = [BEGIN[mode]];
      return {
        execute: (statement: Statement) => run([...unsent.splice(0), statement], false),
        executeMultiple: (sql: string) => run([...unsent.splice(0), ...sql.split(";")], false),
        commit: () => run(["COMMIT"], true),
        rollback: () => run(["ROLLBACK"], true),
      };
    },
  };
}
