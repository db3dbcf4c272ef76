// Paces the attempts of one operation.

const PAUSE_MIN_MS = 10;
const PAUSE_MAX_MS = 500;

/** Its time limit starts at the first failure. */
export class Backoff {
  private deadline: number | undefined;
  private pauseMs = 0;

  constructor(readonly timeoutMs: number, private readonly signal?: AbortSignal) {}

  /** Sleeps before the next attempt. Returns false if the time is up, and throws if the signal is aborted. */
  async wait(): Promise<boolean> {
    const now = performance.now();
    this.deadline ??= now + this.timeoutMs;
    const pauseMs = Math.min(this.pauseMs * (1 + Math.random()) / 2, this.deadline - now);
    if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs));
    if (this.signal?.aborted) throw this.signal.reason;
    this.pauseMs = Math.min(Math.max(2 * this.pauseMs, PAUSE_MIN_MS), PAUSE_MAX_MS);
    return now < this.deadline;
  }
}
