// Turns one `execute`, `batch` or `sequence` into the operation that is sent, and its result back.
//
// Hrana goes on after a failed operation, and only the steps of a batch have conditions. So an operation becomes a
// batch if it must run only after the Cluster's PRAGMAs have succeeded, or only inside a transaction.
import { NO_ROWS } from "./pipeline.js";
import type { Condition, Failure, Operation, Outcome, Result, Step } from "./pipeline.js";
import type { Statement } from "./statements.js";

/** An `execute`, a `sequence`, or a step of a batch. */
export interface PlannedStep extends Step {
  /** The statements of the application's text. */
  statements: readonly Statement[];
  /** It runs only inside a transaction. */
  isGuarded: boolean;
  mayCommit: boolean;
  /** It is a script that may fail after it has committed. */
  mayCommitPartly: boolean;
}

/** Both are null if the step was skipped. */
export interface StepOutcome {
  result: Outcome | null;
  error: Failure | null;
}

const IN_TRANSACTION: Condition = { type: "not", cond: { type: "is_autocommit" } };
const CLOSED: Failure = {
  code: "TRANSACTION_CLOSED",
  message: "the transaction has ended, so the statement was not run; begin a new transaction (TRANSACTION_CLOSED)",
};

export function afterSuccess(step: number): Condition | undefined {
  return step < 0 ? undefined : { type: "ok", step };
}

/** Tells whether the step with this condition and index runs only if the one before it has succeeded. */
export function followsSuccess(condition: Step["condition"], index: number): boolean {
  return condition?.type === "ok" && condition.step === index - 1;
}

export class Rewrite {
  readonly operation: Operation;
  /** The number of steps that were put before the application's. */
  private readonly offset: number = 0;

  /** `pragmas` are statements that must succeed first. A guarded script must come as one step for each statement. */
  constructor(private readonly type: string, readonly steps: readonly PlannedStep[], pragmas: readonly string[]) {
    const stmt = steps[0]?.stmt;
    const isGuarded = steps.some((step) => step.isGuarded);
    if (type === "sequence" && !isGuarded) {
      this.operation = { type, sql: [...pragmas, stmt?.sql].join(";") };
    } else if (type === "execute" && !isGuarded && pragmas.length === 0) {
      this.operation = { type, stmt };
    } else {
      this.offset = pragmas.length;
      const first = pragmas.map((sql, at) => ({ stmt: { sql, want_rows: false }, condition: afterSuccess(at - 1) }));
      const rest = steps.map((step) => ({ stmt: step.stmt, condition: this.conditionOf(step) }));
      this.operation = { type: "batch", batch: { steps: [...first, ...rest] } };
    }
  }

  /**
   * Returns the outcome of each planned step. A step that found no transaction fails, except for a last ROLLBACK
   * if `mayRollBack`, which is to say that the transaction has ended without a commit.
   */
  outcomes(sent: Result, mayRollBack: boolean): StepOutcome[] {
    const failure = this.failureOf(sent);
    const batch = sent.response?.result;
    const outcomes: StepOutcome[] = [];
    this.steps.forEach(({ condition, isGuarded, statements }, index) => {
      const outcome = failure || this.operation.type !== "batch"
        ? { result: failure ? null : batch ?? NO_ROWS, error: failure }
        : { result: batch?.step_results?.[index + this.offset] ?? null,
          error: batch?.step_errors?.[index + this.offset] ?? null };
      const wasDue = !condition || (followsSuccess(condition, index) && outcomes[index - 1]?.result);
      if (isGuarded && wasDue && !outcome.result && !outcome.error) {
        const isLastRollback = statements[0]?.kind === "rollback" && index === this.steps.length - 1;
        if (isLastRollback && mayRollBack) outcome.result = NO_ROWS;
        else outcome.error = CLOSED;
      }
      if (outcome.result && statements.some(({ kind }) => kind === "commit")) mayRollBack = false;
      outcomes.push(outcome);
    });
    return outcomes;
  }

  /** Returns the result in the form that the application's operation has. */
  restore(sent: Result, outcomes: readonly StepOutcome[]): Result {
    const { type } = this;
    const error = type === "batch" ? this.failureOf(sent) : outcomes.find((each) => each.error)?.error;
    if (error) return { type: "error", error };
    if (type === "sequence") return { type: "ok", response: { type } };
    const result = type === "execute" ? outcomes[0]?.result ?? NO_ROWS
      : { step_results: outcomes.map((each) => each.result), step_errors: outcomes.map((each) => each.error) };
    return { type: "ok", response: { type, result } };
  }

  /** Returns the error of the whole operation, or that of a PRAGMA before it. */
  private failureOf({ error, response }: Result): Failure | null {
    return error ?? response?.result?.step_errors?.slice(0, this.offset).find((each) => each) ?? null;
  }

  private conditionOf({ condition, isGuarded }: PlannedStep): Condition | undefined {
    const conds = [
      condition?.type === "ok" ? undefined : afterSuccess(this.offset - 1),
      condition && this.shift(condition),
      isGuarded ? IN_TRANSACTION : undefined,
    ].filter((each): each is Condition => Boolean(each));
    return conds.length > 1 ? { type: "and", conds } : conds[0];
  }

  private shift({ type, step, cond, conds }: Condition): Condition {
    return {
      type, step: typeof step === "number" && step >= 0 ? step + this.offset : step,
      cond: cond && this.shift(cond), conds: conds?.map((each) => this.shift(each)),
    };
  }
}
