// The public interface of the package.
export { Cluster } from "./cluster.js";
export type { RetryOptions, Transaction, TransactionMode, TransactionOptions, TransactionSource } from "./cluster.js";
export { LockstepError, errorCode, isRetryable } from "./errors.js";
export type { ChangeEvent, ChangeOptions, Commit, FeedPosition, Value } from "./feed.js";
export type { ClusterOptions, ReadLevel } from "./options.js";
