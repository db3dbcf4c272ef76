// Decides what is sent for a pipeline, so that separate streams behave like one connection to a file:
//   - Every stream gets the Cluster's PRAGMAs. Those that a request sets are read back, so SQLite's rules apply.
//     The exception is libSQL's migrate(), whose own values of foreign_keys last only for its stream.
//   - A stream that starts with BEGIN is a transaction. After its end, a statement fails instead of committing.
//   - A statement that relies on the state of another stream is refused.
// Every doubt counts as "may commit". A wrong guess cannot double a commit, because every request has a key.
import { closes, failuresOf, toJson } from "./pipeline.js";
import type { Operation, PipelineBody, PipelineResponse, Result, Step, Text } from "./pipeline.js";
import { pragmaQuery } from "./pragmas.js";
import type { Pragmas } from "./pragmas.js";
import { Rewrite, afterSuccess, followsSuccess } from "./rewrite.js";
import type { PlannedStep } from "./rewrite.js";
import { splitStatements } from "./statements.js";
import type { Statement } from "./statements.js";

/** What the client knows of a stream between two requests. */
export interface StreamState {
  /** Whether its first statement, apart from PRAGMAs, was BEGIN. It is undefined until then. */
  isTransaction?: boolean;
  /** False unless a transaction is known to be open. */
  inTransaction: boolean;
  /** A transaction has begun and not committed, so its ROLLBACK succeeds even if it is lost or aborted. */
  mayRollBack: boolean;
  /** The counter functions that would not return what they do on a file. */
  unknownCounters: readonly string[];
  /** The texts of `store_sql`. */
  stored: ReadonlyMap<unknown, Sql>;
}

interface Sql {
  text?: string;
  statements: readonly Statement[];
}

// A text that the client has not seen may hold anything.
const UNSEEN: Sql = { statements: [{ kind: "commit", start: 0, end: 0, usesCounters: [], setsCounters: [] }] };
// Only the application's own statements fail with these codes, so the Cluster's PRAGMAs have been set before.
const STATEMENT_ERROR = /^SQLITE_(?!BUSY|INTERRUPT|IOERR|NOMEM)|^TRANSACTION_CLOSED$/;

export class Plan {
  /** What is sent. */
  readonly body: PipelineBody;
  /** It is false if `body` means the same as the application's, whose text can then be sent. */
  isRewritten = false;
  /** If set, the request must not be sent, for this reason. */
  refusal: string | undefined;
  mayCommit = false;
  changesRows = false;
  /** The request closes its stream, and at most rolls back the stream's transaction before that. */
  readonly onlyAbandons: boolean;
  readonly onlySetsPragmas: boolean;
  /** The request is that of libSQL's migrate(). */
  readonly isMigration: boolean;

  private readonly state: StreamState;
  private readonly isOneShot: boolean;
  private readonly rewrites: (Rewrite | undefined)[];
  private readonly assigned = new Set<string>();
  private hasRun = false;

  /**
   * With `takesLock`, a transaction begins with BEGIN EXCLUSIVE unless it is read-only.
   * Throws a TypeError for some bodies that do not follow the protocol.
   */
  constructor(readonly original: PipelineBody, readonly before: StreamState, private readonly pragmas: Pragmas,
    private readonly takesLock = false) {
    this.state = { ...before };
    this.isOneShot = !original.baton && closes(original);
    this.rewrites = original.requests.map((request) => this.planOperation(request));
    this.isMigration = isMigration(original);
    // If foreign keys stayed on, a later REPLACE or DELETE would cascade in a program that never asked for that.
    if (this.isMigration) this.assigned.delete("foreign_keys");
    const requests = original.requests.map((request, index) => this.rewrites[index]?.operation ?? request);
    if (this.assigned.size > 0) {
      const steps = [...this.assigned].map((name) => ({ stmt: { sql: pragmaQuery(name), want_rows: true } }));
      requests.splice(this.readBackIndex, 0, { type: "batch", batch: { steps } });
      this.isRewritten = true;
    }
    this.body = { ...original, requests };

    const statements = this.rewrites.flatMap((each) => each?.steps ?? []).flatMap((step) => step.statements);
    const isMadeOf = (...types: string[]): boolean => original.requests.every(({ type = "" }) => types.includes(type));
    this.onlyAbandons = closes(original) && isMadeOf("execute", "close_sql", "close") &&
      statements.every(({ kind }) => kind === "rollback" && before.mayRollBack);
    this.onlySetsPragmas = this.assigned.size > 0 && statements.every(({ kind }) => kind === "pragma");
    if (this.isOneShot) this.checkOneShot(statements);
  }

  /** Returns the text of the same request with `takesLock`. Its response has the same form. */
  lockingText(): string | undefined {
    const { body } = new Plan(this.original, this.before, this.pragmas, true);
    const text = toJson(body);
    return text === toJson(this.body) ? undefined : text;
  }

  /** Tells whether a part of the request may have committed, although another has failed. */
  mayHaveCommitted({ results }: PipelineResponse): boolean {
    return this.rewrites.some((rewrite, index) => rewrite?.outcomes(results[index] as Result, false)
      .some(({ result }, at) => result ? rewrite.steps[at]?.mayCommit : rewrite.steps[at]?.mayCommitPartly));
  }

  /** Returns the results for the application, the stream's new state, and the PRAGMAs that the request has set. */
  finish(response: PipelineResponse): { results: Result[]; after: StreamState; pragmas: Pragmas } {
    const sent = [...response.results];
    const readBack = this.assigned.size > 0 ? sent.splice(this.readBackIndex, 1) : [];
    let { mayRollBack } = this.before;
    const results = sent.map((result, index) => {
      const rewrite = this.rewrites[index];
      if (!rewrite) return result;
      const outcomes = rewrite.outcomes(result, mayRollBack);
      rewrite.steps.forEach(({ statements }, at) => {
        // A script does not tell which of its statements has failed.
        const mayHaveSucceeded = outcomes[at]?.result || (outcomes[at]?.error && statements.length > 1);
        for (const { kind } of mayHaveSucceeded ? statements : []) {
          if (kind === "begin" && outcomes[at]?.result) mayRollBack = true;
          if (kind === "commit" || (kind === "rollback" && !this.state.isTransaction)) mayRollBack = false;
        }
      });
      return rewrite.restore(result, outcomes);
    });
    const failures = failuresOf(results);
    const pragmas: Pragmas = new Map();
    const [unread] = failuresOf(readBack);
    if (unread && failures.length === 0) {
      const index = this.rewrites.findIndex((each) => each);
      results[index] = { type: "error", error: this.mayCommit ? { ...unread, code: "OUTCOME_UNKNOWN" } : unread };
    } else if (!unread && failures.every(({ code }) => STATEMENT_ERROR.test(code))) {
      const values = readBack[0]?.response?.result?.step_results;
      [...this.assigned].forEach((name, at) => {
        // A cluster that ignores a PRAGMA returns no row for it.
        const value = values?.[at]?.rows?.[0]?.[0]?.value;
        if (value !== undefined) pragmas.set(name, String(value));
      });
    }
    // A failed statement may have been the BEGIN, or may have rolled the transaction back.
    const inTransaction = this.state.inTransaction && failures.length === 0 && !unread;
    return { results, after: { ...this.state, inTransaction, mayRollBack }, pragmas };
  }

  private get readBackIndex(): number {
    return this.original.requests.length - (closes(this.original) ? 1 : 0);
  }

  private planOperation(request: Operation): Rewrite | undefined {
    const { state } = this;
    const { type = "" } = request;
    if (type === "store_sql" || type === "close_sql") {
      const stored = new Map(state.stored);
      if (type === "store_sql") stored.set(request.sql_id, this.sqlOf({ sql: request.sql }));
      else stored.delete(request.sql_id);
      state.stored = stored;
    }
    if (type !== "execute" && type !== "batch" && type !== "sequence") return undefined;
    const given = type === "batch" ? request.batch?.steps : [{ stmt: type === "execute" ? request.stmt : request }];
    if (!given) throw new TypeError("a batch has no steps");
    const isInside = state.inTransaction && !this.hasRun;
    const wasTransaction = state.isTransaction;
    const pragmas = [...this.pragmas].filter(([name]) => !this.assigned.has(name))
      .map(([name, value]) => `PRAGMA ${name}=${value}`);
    let steps = given.map((step, index) => this.planStep(step, index));
    if (isInside || (wasTransaction && steps[0]?.statements[0]?.kind !== "begin")) pragmas.length = 0;
    if (type === "sequence") steps = this.planScript(request, steps[0] as PlannedStep);
    this.isRewritten ||= pragmas.length > 0 || steps.some((step) => step.isGuarded);
    return new Rewrite(type, steps, pragmas);
  }

  /** Returns the script with its text in place of an ID, or one step for each statement if it is guarded. */
  private planScript(request: Operation, script: PlannedStep): PlannedStep[] {
    const { text, statements } = this.sqlOf(request);
    if (text === undefined) throw new TypeError("a sequence has neither `sql` nor the `sql_id` of a stored text");
    if (!script.isGuarded) return [{ ...script, stmt: { sql: script.stmt?.sql ?? text } }];
    return statements.map((statement, index) => ({
      ...script, stmt: { sql: text.slice(statement.start, statement.end), want_rows: false },
      statements: [statement], condition: afterSuccess(index - 1), isGuarded: index === 0,
    }));
  }

  private planStep({ stmt, condition }: Step, index: number): PlannedStep {
    const { state } = this;
    const { text, statements } = this.sqlOf(stmt);
    // A step that runs although an earlier one has failed may find the transaction gone.
    if (this.hasRun && !followsSuccess(condition, index)) state.inTransaction = false;
    this.hasRun = true;
    const first = statements[0]?.kind ?? "begin";
    // libSQL's batch ends with COMMIT and ROLLBACK, and its migration then sets a PRAGMA.
    const isGuarded = state.isTransaction === true && !state.inTransaction && first !== "begin" &&
      (!this.isOneShot || first === "other");
    const mayBeSkipped = Boolean(condition) && !followsSuccess(condition, index);
    const step = { stmt, condition, statements, isGuarded, mayCommit: false, mayCommitPartly: false };
    state.inTransaction ||= isGuarded;
    for (const statement of statements) this.planStatement(statement, step);
    if (mayBeSkipped) state.inTransaction = false;
    this.mayCommit ||= step.mayCommit;
    // A script that has committed cannot start again after a conflict.
    const mustNotConflict = step.mayCommitPartly && statements.some(({ kind }) => kind === "other");
    if (text !== undefined && (this.takesLock || mustNotConflict) && statements.some((each) => each.canConflict)) {
      step.stmt = { ...stmt, sql: withLock(text, statements), sql_id: undefined };
      this.isRewritten = true;
    }
    return step;
  }

  private planStatement({ kind, setsPragma, usesCounters, setsCounters }: Statement, step: PlannedStep): void {
    const { state } = this;
    if (kind !== "pragma") state.isTransaction ??= kind === "begin";
    if (step.mayCommit && kind !== "rollback") step.mayCommitPartly = true;
    if (kind === "commit" || (kind === "other" && !state.inTransaction)) step.mayCommit = true;
    if (kind === "commit" || kind === "rollback" || kind === "begin") state.inTransaction = kind === "begin";
    // SQLite ignores this PRAGMA in a transaction, whose value may be older than the Cluster's.
    if (setsPragma && !(setsPragma === "foreign_keys" && state.inTransaction)) this.assigned.add(setsPragma);
    const unknown = usesCounters.find((name) => state.unknownCounters.includes(name));
    if (unknown) this.refuseCounter(unknown);
    if (setsCounters.length === 0) return;
    this.changesRows = true;
    state.unknownCounters = state.unknownCounters.filter((name) => !setsCounters.includes(name));
  }

  /** Refuses a request that makes sense only together with another call. */
  private checkOneShot(statements: readonly Statement[]): void {
    const lone = statements.length === 1 ? statements[0] : undefined;
    if (lone?.usesCounters.includes("total_changes") && this.before.unknownCounters.length > 0) {
      this.refuseCounter("total_changes");
    }
    // On a file too, executeMultiple() rolls back what it leaves open.
    const onlyBegins = lone?.mayBegin && !this.original.requests.some(({ type }) => type === "sequence");
    const work = statements.filter(({ kind }) => kind === "read" || kind === "other");
    if (onlyBegins || (work.length > 0 && work.every(({ addsTemp }) => addsTemp))) {
      this.refusal = `${onlyBegins ? "the transaction" : "a TEMP object or an attached database"} would end with ` +
        "this call, because each call has its own connection; put all statements into one transaction() or batch()";
    }
  }

  private refuseCounter(name: string): void {
    this.refusal = `${name}() does not know the statements of earlier calls; use lastInsertRowid, rowsAffected or ` +
      "RETURNING, or put both statements into one transaction() or batch()";
  }

  private sqlOf(source: Text | undefined): Sql {
    const text = source?.sql;
    if (typeof text === "string") return { text, statements: splitStatements(text) };
    return this.state.stored.get(source?.sql_id) ?? UNSEEN;
  }
}

/** No other call of libSQL's client sends a batch that has statements around its transaction. */
function isMigration({ baton, requests }: PipelineBody): boolean {
  const work = requests.filter(({ type }) => type === "execute" || type === "batch" || type === "sequence");
  const steps = !baton && work.length === 1 ? work[0]?.batch?.steps ?? [] : [];
  const runs = (step: Step | undefined, sql: RegExp): boolean => !step?.condition && sql.test(`${step?.stmt?.sql}`);
  return runs(steps[0], /^PRAGMA foreign_keys ?= ?off$/i) && runs(steps[1], /^BEGIN\b/i) &&
    runs(steps[steps.length - 1], /^PRAGMA foreign_keys ?= ?on$/i);
}

function withLock(text: string, statements: readonly Statement[]): string {
  let copied = 0;
  let result = "";
  for (const { start, end } of statements.filter((each) => each.canConflict)) {
    result += `${text.slice(copied, start)}BEGIN EXCLUSIVE`;
    copied = end;
  }
  return result + text.slice(copied);
}
