// Error codes, and how to find them in the errors that libraries wrap around them.

/** After these codes a transaction has had no effect, and can succeed if it is run again. */
export const RETRYABLE_CODES: ReadonlySet<string> = new Set([
  "SQLITE_BUSY", "SQLITE_BUSY_SNAPSHOT", "STREAM_EXPIRED", "TRANSACTION_ABORTED", "TRANSACTION_TIMEOUT", "UNAVAILABLE",
]);

/** Other transactions can cause these codes. */
export const CONFLICT_CODES: ReadonlySet<string> = new Set(["SQLITE_BUSY_SNAPSHOT", "TRANSACTION_TIMEOUT"]);

/** After this many, a transaction takes the write lock. Doing so sooner would slow concurrent mode down. */
export const CONFLICTS_BEFORE_LOCKING = 6;

const CAUSES_MAX = 16;

/** An error of the options or of the change feed. Statements fail with the errors of the library that sent them. */
export class LockstepError extends Error {
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.name = "LockstepError";
    this.code = code;
  }
}

/** Returns the error and its chain of causes, outermost first. */
export function causesOf(error: unknown): { code?: unknown; message?: unknown; stack?: unknown }[] {
  const chain = [];
  for (let each = error; typeof each === "object" && each !== null && chain.length < CAUSES_MAX;) {
    chain.push(each);
    each = (each as { cause?: unknown }).cause;
  }
  return chain;
}

/** Returns the `code` of the error, or of its first cause that has one. Drizzle wraps the errors of libSQL. */
export function errorCode(error: unknown): string | undefined {
  return causesOf(error).map((each) => each.code).find((code): code is string => typeof code === "string");
}

/** Tells whether the transaction that failed with this error has had no effect, and may succeed if it is run again. */
export function isRetryable(error: unknown): boolean {
  return RETRYABLE_CODES.has(errorCode(error) ?? "");
}

const OUTAGE_TIME = /(?<=no node could run the request within )[\d.]+(?= ms)/;

/** Returns for how long the failed request has found no node, if that is what its error says. */
export function outageMs(error: unknown): number | undefined {
  const found = causesOf(error).map(({ message }) => OUTAGE_TIME.exec(String(message))).find(Boolean);
  return found ? Number(found[0]) : undefined;
}

/** Puts another time into such an error, and into the errors that libraries have wrapped around it. */
export function restateOutage(error: unknown, milliseconds: number): void {
  for (const each of causesOf(error)) {
    for (const name of ["stack", "message"] as const) {
      const text = each[name];
      if (typeof text === "string") Reflect.set(each, name, text.replace(OUTAGE_TIME, milliseconds.toFixed()));
    }
  }
}
