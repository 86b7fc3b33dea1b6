import { isRemoved } from "../../ca/issuing/ca-server.ts";
import { readCertificate, validityOf } from "../../ca/x509/certificate.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { RaftMember } from "../../gen/skep/RaftMember.ts";
import type { RemovedRaftMember } from "../../gen/skep/RemovedRaftMember.ts";
import type { NodeRoleName, PeerIdentity } from "../../rpc/roles.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";

/** Maximum number of removed ids to keep. Ids are random, so a forgotten one is very unlikely to be generated again. */
const removedMax = 4_096;

/** Records removed members. Members that are already recorded do not change. */
export function recordRemoved(tx: Transaction, removed: readonly RemovedRaftMember[]): void {
  const cluster = tx.cluster();
  if (cluster === undefined) return;
  const recorded = cluster.removedRaftIds;
  const added = removed.filter((entry) => !recorded.some((other) => isSame(other, entry)));
  if (added.length === 0) return;
  tx.update("cluster", { ...cluster, removedRaftIds: [...recorded, ...added].slice(-removedMax) });
}

/** The raft ids of removed members. */
export function removedRaftIds(cluster: Cluster | undefined): ReadonlySet<number> {
  return new Set(cluster?.removedRaftIds.map(({ raftId }) => raftId));
}

/** The removed raft ids that belonged to this node. Entries whose raft id is unknown (0) are skipped. */
export function formerRaftIds(cluster: Cluster | undefined, nodeId: string): number[] {
  const removed = cluster?.removedRaftIds.filter((entry) => entry.nodeId === nodeId) ?? [];
  return removed.map(({ raftId }) => raftId).filter((raftId) => raftId !== 0);
}

/** Whether the node was a manager when another one took the cluster over. It must leave before it can join again. */
export function isLeftBehind(cluster: Cluster | undefined, nodeId: string): boolean {
  return cluster?.removedRaftIds.some((entry) => entry.nodeId === nodeId && entry.dropped) === true;
}

/** The reason to reject a node although its certificate is valid; undefined when it may connect. */
export function refusalOf(view: StoreView, { nodeId }: PeerIdentity): string | undefined {
  const cluster = view.cluster();
  if (isRemoved(cluster, nodeId)) {
    return `node ${nodeId} was removed from the cluster; run "skep swarm leave --force" on it, then it can join again`;
  }
  return isLeftBehind(cluster, nodeId)
    ? `node ${nodeId} is no longer a manager of this cluster: it was left behind when a new cluster was forced, or restored from a backup, on another manager. Its state may be the newer one. Once you are sure that you do not need it, run "skep swarm leave --force" on it, then it can join again`
    : undefined;
}

/**
 * The role whose permissions a node has. A demoted manager counts as a worker as soon as it is removed from raft, even
 * if its certificate still says manager.
 */
export function effectiveRole(
  view: StoreView,
  members: readonly RaftMember[],
  { nodeId, role }: PeerIdentity,
  validFromMs: () => number,
): NodeRoleName {
  if (role === "worker" || members.some((member) => member.nodeId === nodeId)) return role;
  const wasMember = view.cluster()?.removedRaftIds.some((entry) => entry.nodeId === nodeId);
  const node = view.get("node", nodeId);
  if (wasMember !== true || node?.role !== "WORKER") return role;
  // A certificate newer than any in our state means that the node was promoted again while this manager was offline.
  // Accept the node as a manager, because it may be the only possible leader.
  const isPromotedAgain = validFromMs() > lastIssuedMs(node);
  return isPromotedAgain ? role : "worker";
}

// The start of validity of the node's last issued certificate. Infinity if none is stored, so that no certificate
// counts as newer.
function lastIssuedMs({ certificate }: Node): number {
  const pem = Buffer.from(certificate?.certificate ?? "").toString();
  if (pem === "") return Number.POSITIVE_INFINITY;
  return validityOf(readCertificate(pem, "the certificate of the node")).fromMs;
}

// A node may have lost several raft ids. Without a known raft id, the node id identifies the entry.
function isSame(recorded: RemovedRaftMember, added: RemovedRaftMember): boolean {
  if (recorded.nodeId !== added.nodeId || recorded.dropped !== added.dropped) return false;
  return recorded.raftId === added.raftId || added.raftId === 0;
}
