// Reads the bodies of Hrana pipelines. What a request may do is judged from the first words of its statements, and
// every doubt counts as "may commit". A wrong guess cannot double a commit, because every request has a key.

/** `other` is any statement that may write, and `control` one that neither writes nor ends a transaction. */
type Kind = "read" | "control" | "begin" | "commit" | "rollback" | "other";

/** What the client knows of a stream between two requests. */
export interface StreamState {
  /** False unless a transaction is known to be open. */
  inTransaction: boolean;
  /** The kinds of the statements in each text that `store_sql` has stored. */
  stored: ReadonlyMap<unknown, readonly Kind[]>;
}

interface Text {
  sql?: unknown;
  sql_id?: unknown;
}

interface Step {
  stmt?: Text;
  condition?: { type?: string } | null;
}

interface Operation extends Text {
  type?: string;
  stmt?: Text;
  batch?: { steps?: Step[] };
}

export interface PipelineBody {
  baton?: unknown;
  requests: Operation[];
}

export interface Analysis {
  mayCommit: boolean;
  /** A statement may fail after an earlier one has committed. */
  mayCommitPartly: boolean;
  /** The request closes its stream, and at most rolls back before that. */
  onlyAbandons: boolean;
  /** The state of the stream if no statement fails. */
  after: StreamState;
}

export interface Failure {
  code: string;
  message: string;
}

interface Result {
  error?: Failure;
  response?: { result?: { step_errors?: (Failure | null)[] } };
}

export const NEW_STREAM: StreamState = { inTransaction: false, stored: new Map() };

const KINDS = new Map<string, Kind>([
  ["select", "read"], ["values", "read"], ["explain", "read"], ["savepoint", "control"], ["begin", "begin"],
  ["commit", "commit"], ["end", "commit"], ["rollback", "rollback"],
]);
const TOKENS = /--[^\n]*|\/\*[^]*?(?:\*\/|$)|'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|[\w$\u0080-\uffff]+|\S/g;
const WRITING_WORDS = new Set(["insert", "update", "delete", "replace"]);

/** The END of a trigger counts as a commit, which errs on the safe side. */
function kindsIn(sql: string): Kind[] {
  const kinds: Kind[] = [];
  let first = "";
  for (const [token = ""] of sql.matchAll(TOKENS)) {
    if (token.startsWith("--") || token.startsWith("/*")) continue;
    if (token === ";") {
      first = "";
    } else if (!first) {
      first = token.toLowerCase();
      kinds.push(first === "with" ? "read" : KINDS.get(first) ?? "other");
    } else if (first === "with" && WRITING_WORDS.has(token.toLowerCase())) {
      kinds[kinds.length - 1] = "other";
    } else if (first === "rollback" && token.toLowerCase() === "to") {
      kinds[kinds.length - 1] = "control";
    }
  }
  return kinds;
}

/** Throws a TypeError for some bodies that do not follow the protocol. */
export function analyse({ requests }: PipelineBody, before: StreamState): Analysis {
  const stored = new Map(before.stored);
  let { inTransaction } = before;
  let mayCommit = false;
  let mayCommitPartly = false;
  let onlyAbandons = closes(requests);
  // A text that the client has not seen may hold anything.
  const kindsOf = (text?: Text): readonly Kind[] =>
    typeof text?.sql === "string" ? kindsIn(text.sql) : stored.get(text?.sql_id) ?? ["commit"];
  const run = (text?: Text, mayBeSkipped = false): void => {
    for (const kind of kindsOf(text)) {
      if (mayCommit && kind !== "rollback") mayCommitPartly = true;
      if (kind === "commit" || (kind === "other" && !inTransaction)) mayCommit = true;
      if (kind === "commit" || kind === "rollback") inTransaction = false;
      if (kind === "begin" && !mayBeSkipped) inTransaction = true;
      if (kind !== "rollback") onlyAbandons = false;
    }
  };
  // A statement that runs although an earlier one has failed may find the transaction gone, and commit by itself.
  let hasRun = false;
  const startChain = (): void => {
    if (hasRun) inTransaction = false;
    hasRun = true;
  };
  for (const request of requests) {
    if (request.type === "store_sql") stored.set(request.sql_id, kindsOf({ sql: request.sql }));
    if (request.type === "close_sql") stored.delete(request.sql_id);
    if (request.type === "execute" || request.type === "sequence") {
      startChain();
      run(request.stmt ?? request);
    }
    request.batch?.steps?.forEach(({ stmt, condition }, index) => {
      const followsSuccess = JSON.stringify(condition) === `{"type":"ok","step":${index - 1}}`;
      if (!followsSuccess) startChain();
      run(stmt, !followsSuccess && Boolean(condition));
    });
    if (!["execute", "close", "close_sql"].includes(request.type ?? "")) onlyAbandons = false;
  }
  return { mayCommit, mayCommitPartly, onlyAbandons, after: { inTransaction, stored } };
}

/** Returns the baton and the errors of a response, or undefined if it is not one of the protocol. */
export function parseResponse(status: number, text: string): { baton?: string; failures: Failure[] } | undefined {
  try {
    const body = JSON.parse(text);
    if (status !== 200) return typeof body.code === "string" ? { failures: [body] } : undefined;
    const failures = (body.results as Result[])
      .flatMap(({ error, response }) => [error, ...response?.result?.step_errors ?? []])
      .filter((each): each is Failure => Boolean(each));
    return { baton: body.baton ?? undefined, failures };
  } catch {
    return undefined;
  }
}

/** Returns the successful response to a request that only abandons its stream. */
export function abandonedResponse({ requests }: PipelineBody): string {
  const result = { cols: [], rows: [], affected_row_count: 0, last_insert_rowid: null };
  const results = requests
    .map(({ type }) => ({ type: "ok", response: type === "execute" ? { type, result } : { type } }));
  return JSON.stringify({ baton: null, base_url: null, results });
}

/** Returns a response in which every statement fails, and which has `baton` unless the request closes its stream. */
export function failedResponse({ requests }: PipelineBody, error: Failure, baton: string): string {
  const results = requests.map(({ type = "" }) =>
    ["store_sql", "close_sql", "close"].includes(type) ? { type: "ok", response: { type } } : { type: "error", error });
  return JSON.stringify({ baton: closes(requests) ? null : baton, base_url: null, results });
}

function closes(requests: readonly Operation[]): boolean {
  return requests[requests.length - 1]?.type === "close";
}
