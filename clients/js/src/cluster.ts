// The object that an application keeps for its cluster, and the functions that run a transaction again.
import { Backoff } from "./backoff.js";
import { CONFLICTS_BEFORE_LOCKING, CONFLICT_CODES, errorCode, isRetryable, outageMs, restateOutage } from "./errors.js";
import { followChanges } from "./feed.js";
import type { ChangeOptions, Commit } from "./feed.js";
import { Keys } from "./keys.js";
import { checkMilliseconds, checkOptions, invalid, readSettings } from "./options.js";
import type { ClusterOptions, Settings } from "./options.js";
import { Router } from "./router.js";
import { Session } from "./session.js";
import { Transport } from "./transport.js";
import { WriteLock } from "./write_lock.js";

const MODES = ["write", "read", "deferred", "exclusive"];

/** The first three are libSQL's. "write" is BEGIN IMMEDIATE. */
export type TransactionMode = "write" | "read" | "deferred" | "exclusive";

/** The part of libSQL's Transaction that Cluster.transaction uses. */
export interface Transaction {
  executeMultiple(sql: string): Promise<unknown>;
  commit(): Promise<unknown>;
  rollback(): Promise<unknown>;
}

/** The part of libSQL's Client that Cluster.transaction uses. */
export interface TransactionSource<Tx extends Transaction> {
  transaction(mode?: "write" | "read" | "deferred"): Promise<Tx>;
}

export interface RetryOptions {
  /** How long to keep trying after the first failure. The default is the cluster's. */
  timeoutMs?: number;
}

export interface TransactionOptions extends RetryOptions {
  /** The default is "write". */
  mode?: TransactionMode;
}

/** Keep one for the whole process. Its clients share their connection PRAGMAs. It needs no closing. */
export class Cluster {
  /** The `url` for createClient. Requests go to any of the addresses. */
  readonly url: string;
  /** The `fetch` for createClient. It repeats each request on other nodes until its outcome is known. */
  readonly fetch: (input: string | URL | Request, init?: RequestInit) => Promise<Response>;
  private readonly settings: Settings;
  private readonly router: Router;
  private readonly session: Session;
  private readonly writeLock = new WriteLock();

  /** `hosts` are HTTP addresses, such as "db1:4001,db2:4001,db3:4001". Nothing is sent yet. */
  constructor(hosts: string | readonly string[], options: ClusterOptions = {}) {
    this.settings = readSettings(hosts, options);
    this.router = new Router(this.settings);
    this.session = new Session(this.settings.readLevel);
    const { timeoutMs, pragmas, onWarning } = this.settings;
    const services = { router: this.router, session: this.session, keys: new Keys(), timeoutMs };
    const transport = new Transport(services, this.writeLock, pragmas, onWarning);
    this.url = this.settings.urls[0] as string;
    this.fetch = (input, init) => transport.fetch(input, init);
  }

  /** Returns a text for `readAfter` that covers all that this object has written or read. */
  readPosition(): string {
    return this.session.position ?? "unknown";
  }

  /**
   * Makes later session reads also see all that a `readPosition` of another process covers. The text need not be
   * trusted: an invalid one makes the next read linearizable. `undefined` has no effect.
   */
  readAfter(position: string | undefined): void {
    if (position !== undefined) this.session.include(position);
  }

  /**
   * Calls `job` again while it fails with a retryable error. It must run one whole transaction, roll it back if it
   * fails, and have no effects outside the database. After six conflicts, that transaction takes the write lock.
   */
  async retry<T>(job: () => Promise<T>, options: RetryOptions = {}): Promise<T> {
    checkOptions(options, { timeoutMs: "number" });
    return this.repeat((conflicts) => conflicts < CONFLICTS_BEFORE_LOCKING ? job() : this.writeLock.request(job),
      options);
  }

  /**
   * Calls `job` in a transaction of `client`, commits it, and returns the result of `job`. After a conflict or a
   * failover `job` is called again. Any other error rolls the transaction back and is passed on.
   */
  async transaction<Tx extends Transaction, T>(client: TransactionSource<Tx>, job: (tx: Tx) => Promise<T>,
    options: TransactionOptions = {}): Promise<T> {
    checkOptions(options, { mode: "string", timeoutMs: "number" });
    const { mode = "write" } = options;
    if (!MODES.includes(mode)) throw invalid(`mode must be one of ${MODES.join(", ")}, not ${JSON.stringify(mode)}`);
    return this.repeat(async (conflicts) => {
      const isExclusive = mode === "exclusive" || (mode !== "read" && conflicts >= CONFLICTS_BEFORE_LOCKING);
      const tx = await client.transaction(isExclusive ? "deferred" : mode);
      try {
        // libSQL's client has no mode for it.
        if (isExclusive) await tx.executeMultiple("ROLLBACK; BEGIN EXCLUSIVE");
        const result = await job(tx);
        await tx.commit();
        return result;
      } catch (error) {
        await tx.rollback().catch(() => undefined);
        throw error;
      }
    }, options);
  }

  /** Yields the commits of the change feed in order, each once, through failures of nodes. */
  changes(options: ChangeOptions = {}): AsyncGenerator<Commit> {
    return followChanges(this.router, this.session, this.settings, options);
  }

  private async repeat<T>(job: (conflicts: number) => Promise<T>, options: RetryOptions): Promise<T> {
    const backoff = new Backoff(checkMilliseconds("timeoutMs", options.timeoutMs ?? this.settings.timeoutMs));
    let conflicts = 0;
    // The latest attempts have found no node since this time.
    let outageStart: number | undefined;
    const run = (): Promise<T> => job(conflicts);
    for (;;) {
      try {
        return await (conflicts > 0 ? this.session.linearizably(run) : run());
      } catch (error) {
        const waitedMs = outageMs(error);
        if (waitedMs !== undefined && outageStart !== undefined) restateOutage(error, performance.now() - outageStart);
        outageStart = waitedMs === undefined ? undefined : outageStart ?? performance.now() - waitedMs;
        if (!isRetryable(error) || !await backoff.wait()) throw error;
        if (CONFLICT_CODES.has(errorCode(error) ?? "")) conflicts++;
      }
    }
  }
}
