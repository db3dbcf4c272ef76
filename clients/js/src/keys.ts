// Makes idempotency keys. A key names a log index from before its first use, so that the server can tell whether it
// may have dropped the key since.
import { randomUUID } from "node:crypto";
import type { Answer } from "./node.js";

const INDEX_AGE_MAX_MS = 60_000;

export class Keys {
  private clusterId = "";
  // Release 0.4.0 reports none.
  private index: bigint | undefined;
  private observedAt = -Infinity;

  /** Takes a response from a node of the client's cluster. */
  observe({ clusterId, headers, status }: Answer): void {
    const digits = headers.get("x-lockstep-index") ?? "";
    // A refusal without an index does not show that the cluster reports none.
    if (!digits && status >= 400) return;
    if (clusterId && clusterId !== this.clusterId) [this.clusterId, this.index] = [clusterId, undefined];
    if (/^\d+$/.test(digits) && BigInt(digits) > (this.index ?? -1)) this.index = BigInt(digits);
    this.observedAt = performance.now();
  }

  /** Tells whether a node should be asked for its index before a request that may commit. */
  isStale(clusterId: string): boolean {
    return !this.knows(clusterId) || performance.now() - this.observedAt > INDEX_AGE_MAX_MS;
  }

  make(clusterId: string): string {
    // Before any response, only index 0 is known to precede the key.
    const index = this.knows(clusterId) && this.observedAt > -Infinity ? this.index : 0;
    return index === undefined ? randomUUID() : `lockstep-after.${index}.${randomUUID()}`;
  }

  private knows(clusterId: string): boolean {
    return !clusterId || clusterId === this.clusterId;
  }
}
