// Tells from its message why a stream or transaction ended, if X-Lockstep-Reason is missing, as it always is with
// release 0.4.0. The reason decides only whether the client tries again. Whether a write has happened follows from the
// error's code alone.

// The first row that matches decides. tests/e2e/clients/outcome_texts_test compares the clients.
const REASONS: readonly (readonly [string, string])[] = [
  ["by an operator", "operator"],
  ["was idle for", "idle"],
  ["disk is full", "limit"],
  ["execute timeout", "limit"],
  ["out of memory", "limit"],
];

/** Returns a value of X-Lockstep-Reason, or "" for a message that is not listed. */
export function reasonInMessage(message: string): string {
  return REASONS.find(([part]) => message.includes(part))?.[1] ?? "";
}
