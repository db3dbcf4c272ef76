// Lets a retry loop make its job's transaction take the write lock, although a library begins that transaction.
import { AsyncLocalStorage } from "node:async_hooks";

export class WriteLock {
  private readonly attempt = new AsyncLocalStorage<{ isWanted: boolean }>();
  private jobs = 0;

  /** Runs `job`, in which the first call of `claim` returns true. */
  async request<T>(job: () => Promise<T>): Promise<T> {
    this.jobs++;
    try {
      return await this.attempt.run({ isWanted: true }, job);
    } finally {
      // While the storage is enabled, every promise of the process is slower.
      if (--this.jobs === 0) this.attempt.disable();
    }
  }

  /** Only one transaction of a job takes the lock, because a second would wait for the first. */
  claim(): boolean {
    const attempt = this.attempt.getStore();
    if (!attempt?.isWanted) return false;
    attempt.isWanted = false;
    return true;
  }
}
