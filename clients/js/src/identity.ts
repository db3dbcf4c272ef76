// Decides which cluster a client belongs to, from what its addresses report. It sends nothing.
//
// A lone node is the only member of a cluster that did not come from a forced recovery. It may be an ordinary single
// node, or a member of a larger cluster that lost its disk and bootstrapped again.
import { LockstepError } from "./errors.js";
import type { Answer, Node } from "./node.js";

export type Reports = ReadonlyMap<Node, Answer>;

export class Identity {
  /** It stays empty with servers of release 0.3.0. */
  id = "";
  /** The ID is a lone node's, and no majority of the addresses has reported it. */
  isProvisional = false;
  /** The nodes that last reported another ID. */
  readonly strangers = new Map<Node, Answer>();
  // The cluster has been seen as other than a lone node.
  private isEstablished = false;
  // While it is set, every statement fails with this message.
  private wrongChoice = "";

  constructor(private readonly nodes: readonly Node[], private readonly warn: (message: string) => void) {}

  /** Learns from a response. Returns false if it comes from another cluster. */
  accepts(node: Node, answer: Answer): boolean {
    if (!this.id && answer.clusterId) this.take(answer.clusterId, new Map([[node, answer]]));
    if (answer.clusterId && answer.clusterId !== this.id) {
      this.strangers.set(node, answer);
      return false;
    }
    if (answer.clusterId && !answer.isAlone) this.isEstablished = true;
    this.strangers.delete(node);
    return true;
  }

  hasMajority(id: string, reports: Reports): boolean {
    return 2 * members(id, reports).size > this.nodes.length;
  }

  /** Takes as the first ID the one that most addresses report. A tie throws UNAVAILABLE. */
  elect(reports: Reports): void {
    const [winner, rival] = mostReported(reports);
    if (this.id || !winner) return;
    if (rival) {
      throw new LockstepError("UNAVAILABLE", "the addresses lead to different clusters, and none has the most: " +
        `${describe(reports)}. List only the nodes of one cluster`);
    }
    this.take(winner, reports);
  }

  /** Confirms a provisional ID, replaces it, or throws WRONG_CLUSTER. */
  review(reports: Reports): void {
    const own = members(this.id, reports);
    const rivals = filter(reports, ({ clusterId, isAlone }) => !isAlone && clusterId !== "" && clusterId !== this.id);
    if (!this.wrongChoice) {
      if (this.hasMajority(this.id, reports) || !areAlone(own)) return this.take(this.id, reports);
      if (rivals.size === 0) return;
      this.wrongChoice = `this client chose cluster ${this.id}, a lone node, while its other addresses did not ` +
        `respond, but ${describe(rivals)}. Its earlier writes went to the lone node, and are missing from the other ` +
        "cluster";
      this.warn(this.wrongChoice);
    }
    const [winner, rival] = mostReported(rivals);
    if (own.size === 0 && winner && !rival) {
      return this.replace(winner, reports, "The lone node is gone, and the addresses");
    }
    throw new LockstepError("WRONG_CLUSTER", `${this.wrongChoice}. Statements fail until the lone node is gone and ` +
      "the other cluster responds. Copy those writes, then stop that node, or join it to the cluster with an empty " +
      "data directory");
  }

  /** Returns the ID that every address reports, if the client may adopt it, or else "". */
  successor(strangers: Reports): string {
    const [id = ""] = mostReported(strangers);
    return members(id, strangers).size === this.nodes.length && !this.refuses(strangers) ? id : "";
  }

  replace(id: string, reports: Reports, witnesses: string): void {
    this.warn(`${witnesses} now report cluster ${id} instead of ${this.id}. This client uses the new cluster from ` +
      "now on, which may lack earlier writes");
    this.take(id, reports);
    this.strangers.clear();
  }

  /** Returns what the message of a failure should end with. */
  describeStrangers(): string {
    if (this.strangers.size === 0) return "";
    const rule = this.refuses(this.strangers)
      ? "A lone node never replaces a larger cluster, because it may have lost its data. If the change is intended, " +
        "restart this process"
      : "A new cluster is accepted once every address reports it";
    return `. This client uses cluster ${this.id}, but ${describe(this.strangers)}. Join such a node to the cluster ` +
      `with an empty data directory, or remove its address. ${rule}`;
  }

  private refuses(strangers: Reports): boolean {
    return this.isEstablished && [...strangers.values()].some(({ isAlone }) => isAlone);
  }

  private take(id: string, reports: Reports): void {
    const own = members(id, reports);
    this.id = id;
    this.wrongChoice = "";
    this.isEstablished = !areAlone(own);
    this.isProvisional = !this.isEstablished && !this.hasMajority(id, reports);
    if (this.isProvisional) {
      this.warn(`${describe(own)}, which has no other member, and no majority of the ${this.nodes.length} addresses ` +
        "confirms it. This client uses that node for now. If it has lost its data, writes go to the wrong cluster; " +
        "check it and the other addresses");
    }
  }
}

function filter(reports: Reports, keeps: (answer: Answer) => boolean): Reports {
  return new Map([...reports].filter(([, answer]) => keeps(answer)));
}

function members(id: string, reports: Reports): Reports {
  return filter(reports, ({ clusterId }) => clusterId === id);
}

function areAlone(reports: Reports): boolean {
  return [...reports.values()].every(({ isAlone }) => isAlone);
}

function mostReported(reports: Reports): string[] {
  const ids = [...new Set([...reports.values()].map(({ clusterId }) => clusterId))].filter((id) => id);
  const most = Math.max(...ids.map((id) => members(id, reports).size));
  return ids.filter((id) => members(id, reports).size === most);
}

function describe(reports: Reports): string {
  return [...reports].filter(([, { clusterId }]) => clusterId)
    .map(([{ url }, { clusterId }]) => `${url} is in cluster ${clusterId}`).join(", ");
}
