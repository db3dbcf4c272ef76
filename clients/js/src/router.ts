// Chooses the node for a request: the leader if it is listed and responds, and never a node of another cluster.
// With preferFirst, the first listed node that knows a leader takes the leader's place.
import { Identity } from "./identity.js";
import type { Reports } from "./identity.js";
import { NetworkError, Node } from "./node.js";
import type { Answer } from "./node.js";
import type { Settings } from "./options.js";

// The leader is looked up again after a number of requests, not of seconds, so that a run under the simulator
// repeats. The interval starts low while the client uses a follower.
const LOOKUP_INTERVAL_MIN = 16;
const LOOKUP_INTERVAL_MAX = 2048;
const LOOKUPS_WITHOUT_SILENT_NODE = 8;
// An address may lead to several nodes, of which only one is in another cluster.
const LOOKUPS_BEFORE_ADOPTION = 10;
// While the cluster's ID is provisional, an address that was slow to fail is left alone for this many times as long
// as it took. Slow is more than the node timeout divided by this number.
const REVIEW_PAUSE_FACTOR = 10;

type Responses = ReadonlyMap<Node, Answer | undefined>;

export class Router {
  readonly nodes: readonly Node[];
  readonly identity: Identity;
  private preferred: Node;
  private isPreferredInDoubt = true;
  private needsVote: boolean;
  private requestsLeft = 0;
  private interval = LOOKUP_INTERVAL_MIN;
  private readonly skips = new Map<Node, number>();
  private readonly nextReview = new Map<Node, number>();
  // At most one lookup or review runs at a time.
  private inquiry: Promise<void> | undefined;

  constructor(private readonly settings: Settings) {
    this.nodes = settings.urls.map((url) => new Node(url, settings));
    this.identity = new Identity(this.nodes, settings.onWarning);
    this.preferred = this.nodes[0] as Node;
    this.needsVote = this.nodes.length > 1;
  }

  /** Returns `owner`, or else the best node. Throws a LockstepError while it is unclear which cluster is meant. */
  async choose(owner?: Node): Promise<Node> {
    const { identity } = this;
    if (!owner) {
      const isDue = this.requestsLeft-- <= 0 && (this.nodes.length > 1 || identity.strangers.size > 0);
      // A routine lookup delays only the request that starts it.
      if (isDue && (!this.inquiry || this.isPreferredInDoubt)) await this.inquire(() => this.lookUp());
    }
    if (identity.isProvisional) await this.inquire(() => this.review());
    return owner ?? this.preferred;
  }

  reportFailure(node: Node, isSilence = false): void {
    if (isSilence) this.skips.set(node, LOOKUPS_WITHOUT_SILENT_NODE);
    if (node !== this.preferred) return;
    this.preferred = this.nodes[(this.nodes.indexOf(node) + 1) % this.nodes.length] as Node;
    this.isPreferredInDoubt = true;
    this.requestsLeft = 0;
    this.interval = LOOKUP_INTERVAL_MIN;
  }

  private inquire(job: () => Promise<void>): Promise<void> {
    this.inquiry ??= job().finally(() => { this.inquiry = undefined; });
    return this.inquiry;
  }

  private async lookUp(): Promise<void> {
    const { identity } = this;
    let found = await this.findLeader(this.needsVote ? await this.vote() : new Map());
    const successor = identity.successor(found.strangers);
    for (let count = 1; successor && identity.successor(found.strangers) === successor; count++) {
      if (count === LOOKUPS_BEFORE_ADOPTION) identity.replace(successor, found.strangers, "All addresses");
      found = await this.findLeader(new Map());
    }
    const [best] = [...found.statuses].sort(([, one], [, other]) => one - other);
    if (best) this.preferred = best[0];
    if (!best || !knowsLeader(best[1])) this.skips.clear();
    this.isPreferredInDoubt = this.needsVote;
    this.requestsLeft = this.needsVote ? 0 : this.interval;
    this.interval = Math.min(2 * this.interval, LOOKUP_INTERVAL_MAX);
  }

  /** Asks every address about a provisional ID, except those that were slow to fail. */
  private async review(): Promise<void> {
    const { id } = this.identity;
    const reports = new Map<Node, Answer>();
    for (const node of this.nodes) {
      const answer = (this.nextReview.get(node) ?? 0) <= performance.now() && await this.ask(node);
      if (answer) reports.set(node, answer);
    }
    this.identity.review(reports);
    if (this.identity.id !== id) await this.lookUp();
  }

  /** Asks the addresses until a majority agree on the first ID, and returns the responses. */
  private async vote(): Promise<Responses> {
    const responses = new Map<Node, Answer | undefined>();
    const votes = new Map<Node, Answer>();
    for (const node of this.nodes) {
      const answer = await this.askUnlessSkipped(node);
      responses.set(node, answer);
      // Release 0.3.0 reports no ID.
      if (!answer || !(answer.clusterId || knowsLeader(answer.status))) continue;
      votes.set(node, answer);
      if (this.identity.hasMajority(answer.clusterId, votes)) break;
    }
    try {
      this.identity.elect(votes);
    } catch (error) {
      this.skips.clear();
      throw error;
    }
    const isUnauthorized = [...responses.values()].some((answer) => answer?.status === 401);
    this.needsVote = votes.size === 0 && !this.identity.id && !isUnauthorized;
    return responses;
  }

  /** Returns the statuses of this cluster's nodes, and the responses of the other nodes. */
  private async findLeader(known: Responses): Promise<{ statuses: Map<Node, number>; strangers: Reports }> {
    const prefersFirst = this.settings.preferFirst;
    const first = prefersFirst && !this.isPreferredInDoubt ? 0 : this.nodes.indexOf(this.preferred);
    const statuses = new Map<Node, number>();
    const strangers = new Map<Node, Answer>();
    for (const node of [...this.nodes.slice(first), ...this.nodes.slice(0, first)]) {
      const answer = known.has(node) ? known.get(node) : await this.askUnlessSkipped(node);
      if (!answer) continue;
      if (!this.identity.accepts(node, answer)) {
        strangers.set(node, answer);
        continue;
      }
      statuses.set(node, answer.status);
      if (prefersFirst ? knowsLeader(answer.status) : answer.status === 200) {
        if (!prefersFirst || node === this.nodes[0]) this.interval = LOOKUP_INTERVAL_MAX;
        break;
      }
    }
    return { statuses, strangers };
  }

  private async askUnlessSkipped(node: Node): Promise<Answer | undefined> {
    const skips = this.skips.get(node);
    if (!skips) return this.ask(node);
    this.skips.set(node, skips - 1);
    return undefined;
  }

  private async ask(node: Node): Promise<Answer | undefined> {
    const startedAt = performance.now();
    try {
      return await node.askRole(this.identity.id);
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      if (error.isSilence) this.skips.set(node, LOOKUPS_WITHOUT_SILENT_NODE);
      const tookMs = performance.now() - startedAt;
      if (tookMs > this.settings.nodeTimeoutMs / REVIEW_PAUSE_FACTOR) {
        this.nextReview.set(node, performance.now() + REVIEW_PAUSE_FACTOR * tookMs);
      }
      return undefined;
    }
  }
}

/** Takes the status of the response to Node.askRole. */
export function knowsLeader(status: number): boolean {
  return status === 200 || status === 301;
}
