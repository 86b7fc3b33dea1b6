import type { ManagerStatus } from "../../gen/skep/ManagerStatus.ts";
import type { Node, NodeInput } from "../../gen/skep/Node.ts";
import type { NodeAvailability } from "../../gen/skep/NodeAvailability.ts";
import type { Transaction } from "../../store/store-view.ts";
import { withState } from "../common/change-node.ts";
import { recordRemoved } from "../membership/removed-members.ts";
import { holdJobsAndAlerts } from "./hold.ts";

/** The manager that continues the cluster alone. */
export interface Survivor {
  readonly nodeId: string;
  readonly raftId: number;
  /** The "host:port" at which other nodes will reach it. */
  readonly address: string;
  readonly certificatePem: string;
}

/**
 * Maximum length of `restoreIds`, which gets an id for each restore of the cluster. Backup snapshots that were taken
 * under older ids are no longer listed.
 */
const restoresMax = 100;

const leftBehind =
  "left behind when a new cluster was forced, or restored from a backup, on another manager";

/**
 * Changes the state so that the survivor is the only manager. The other managers' nodes remain in the state, but are
 * down and no longer members, so their tasks are replaced immediately and their certificates are rejected. After a
 * restore, the survivor gets a new node object.
 */
export function takeOver(tx: Transaction, survivor: Survivor): void {
  const nodes = [...tx.all("node")];
  const others = nodes.filter(
    ({ id, role, managerStatus }) =>
      id !== survivor.nodeId && (role === "MANAGER" || managerStatus !== null),
  );
  const survivingNode = nodes.find(({ id }) => id === survivor.nodeId);
  const previousRaftId = survivingNode?.managerStatus?.raftId ?? survivor.raftId;
  // A `dropped` manager's certificate is rejected from now on. Raft id 0 means that its id is unknown.
  const removed = others.map(({ id, managerStatus }) => ({
    raftId: managerStatus?.raftId ?? 0,
    nodeId: id,
    dropped: true,
  }));
  if (previousRaftId !== survivor.raftId)
    removed.push({ raftId: previousRaftId, nodeId: survivor.nodeId, dropped: false });
  recordRemoved(tx, removed);
  for (const node of others) {
    tx.update("node", { ...withState(node, "DOWN", leftBehind), managerStatus: null });
  }
  if (survivingNode === undefined) {
    tx.create("node", soleManagerNode(survivor, "ACTIVE"));
    recordRestore(tx, survivor.nodeId);
    restartLifetimes(tx);
    holdJobsAndAlerts(tx);
  } else tx.update("node", { ...asManager(survivingNode), managerStatus: leaderStatus(survivor) });
}

/** The node object of the only manager of a new or restored cluster. */
export function soleManagerNode(manager: Survivor, availability: NodeAvailability): NodeInput {
  const certificate = Buffer.from(manager.certificatePem);
  return {
    id: manager.nodeId,
    spec: { annotations: {}, desiredRole: "MANAGER", availability },
    status: { state: "UNKNOWN" },
    role: "MANAGER",
    membership: "MEMBERSHIP_ACCEPTED",
    managerStatus: leaderStatus(manager),
    certificate: { role: "MANAGER", state: "ISSUANCE_ISSUED", certificate },
  };
}

function leaderStatus({ raftId, address }: Survivor): ManagerStatus {
  return { raftId, addr: address, leader: true, reachability: "REACHABLE" };
}

// Clears `backupAt` to trigger an immediate backup, since none exists under the new restore id. Volumes that had no
// data yet are flagged `mayHaveBackup`, because the old cluster may have filled them after this backup was taken.
function recordRestore(tx: Transaction, id: string): void {
  const cluster = tx.cluster();
  if (cluster === undefined) return;
  for (const volume of [...tx.all("volume")]) {
    const isUnfilled = volume.home === null;
    if (!isUnfilled && !volume.replaced.some(({ automatic }) => automatic)) continue;
    // The old cluster has reported its automatic restores. The copies that they replaced stay protected.
    const replaced = volume.replaced.map(({ automatic: _, ...copy }) => copy);
    tx.update("volume", { ...volume, replaced, ...(isUnfilled && { mayHaveBackup: true }) });
  }
  const { repository, floating } = cluster;
  // The old cluster may still be using the floating IPs, so restored ones do not move until a user adds them again.
  const addresses = floating?.addresses.map((address) => ({ ...address, isRestored: true }));
  const status = repository?.status && { ...repository.status, backupAt: null };
  tx.update("cluster", {
    ...cluster,
    restoreIds: [id, ...cluster.restoreIds].slice(0, restoresMax),
    ...(addresses && { floating: { addresses } }),
    ...(repository && status ? { repository: { ...repository, status } } : {}),
  });
}

// Restarts the time-to-live of expiring stacks, because they may have been renewed or replaced since the backup.
function restartLifetimes(tx: Transaction): void {
  for (const expiry of [...tx.all("expiry")]) {
    // A lifetime of 0 marks a stack that has no expiry, and was being removed on request.
    if (expiry.lifetimeMs === 0) tx.remove("expiry", expiry.id);
    else tx.update("expiry", { ...expiry, at: null, isEnding: false });
  }
}

function asManager(node: Node): Node {
  const spec = node.spec === null ? null : { ...node.spec, desiredRole: "MANAGER" as const };
  // The store replaces a null `specVersion` with the version of this write.
  return { ...node, spec, specVersion: null, role: "MANAGER" };
}
