// The position of session reads: a log index that is at least that of everything the client has written or read.
// While the position is unknown, requests carry none, and the server reads linearizably.
import type { ReadLevel } from "./options.js";

const POSITION = /^(\S+)\.(\d{1,20})$/;

/** What a request has sent, and when it began. */
export interface Ticket {
  headers: Record<string, string>;
  epoch: number;
}

export class Session {
  private clusterId = "";
  private index = BigInt(0);
  private isKnown = false;
  // It counts the events that made the position unknown. Only a request that began after the last can restore it.
  private epoch = 0;
  private linearizableJobs = 0;

  constructor(private readonly level: ReadLevel) {}

  get position(): string | undefined {
    return this.isKnown ? `${this.clusterId}.${this.index}` : undefined;
  }

  forget(): void {
    this.isKnown = false;
    this.epoch++;
  }

  /**
   * Makes later reads at least as new as `position`. It may come from a cookie, so it is never stored: if it is ahead
   * of the client's own, the next read is linearizable, which covers every genuine position.
   */
  include(position: unknown): void {
    const [, clusterId, index = ""] = POSITION.exec(typeof position === "string" ? position : "") ?? [];
    if (!this.isKnown || clusterId !== this.clusterId || BigInt(index) > this.index) this.forget();
  }

  /** The application has seen this entry of the change feed. */
  observe(clusterId: string, index: number): void {
    if (clusterId !== this.clusterId) this.forget();
    else if (index > this.index) this.index = BigInt(index);
  }

  /** All reads are linearizable until `job` ends, because a request does not tell which job has sent it. */
  async linearizably<T>(job: () => Promise<T>): Promise<T> {
    this.linearizableJobs++;
    try {
      return await job();
    } finally {
      this.linearizableJobs--;
    }
  }

  begin(isLinearizable: boolean): Ticket {
    const headers: Record<string, string> = {};
    if (this.level === "session") {
      const level = isLinearizable || this.linearizableJobs > 0 ? "linearizable" : "session";
      headers["x-lockstep-read-level"] = level;
      if (level === "session" && this.position) headers["x-lockstep-position"] = this.position;
    }
    return { headers, epoch: this.epoch };
  }

  /** `header` is the response's X-Lockstep-Position, and `currentId` the ID of the client's cluster. */
  end(ticket: Ticket, header: string | null, currentId: string): void {
    const [, clusterId, digits = ""] = POSITION.exec(header ?? "") ?? [];
    if (clusterId !== currentId) return this.forget();
    const index = BigInt(digits);
    if (clusterId !== this.clusterId || index > this.index) this.index = index;
    this.clusterId = clusterId;
    if (ticket.epoch === this.epoch) this.isKnown = true;
  }
}
