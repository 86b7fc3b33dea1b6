import type { Node } from "../../../../gen/skep/Node.ts";
import type { ReplacedCopy } from "../../../../gen/skep/ReplacedCopy.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { TransferReport } from "../../../../gen/skep/TransferReport.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeTransfer } from "../../../../gen/skep/VolumeTransfer.ts";
import { isLive } from "../../../../manager/orchestrator/task-queries.ts";
import { agreedNowMs, confirmedMs } from "../../../../model/agreed-time.ts";
import { withRestored } from "../../../../model/backups/abandoned-runs.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";
import { copiesOn, hostnameOf, inventoryOf, isDown } from "../../../../model/volumes/copies.ts";
import { nodeRefusal } from "../../../../scheduler/reservations/node-refusal.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { capabilityBlocker, sourceBlocker, targetBlocker } from "./blockers.ts";
import { cloneSourceBlocker } from "./clone-source.ts";
import { evictableTasksOn, foreignTasksOn } from "./foreign-users.ts";
import { waitsForFormerHost } from "./former-host.ts";
import { isFailover, mayHaveNewerWrites } from "./newer-writes.ts";
import { areUsersStopped, placementGroupOf, usersToMoveAll } from "./placement-group.ts";
import { type GroupPlan, isOwnersMove, mustMove, usersToPlace } from "./plan-move.ts";
import { attemptsAfter } from "./restore-attempts.ts";
import { tasksAtHome } from "./volume-tasks.ts";

/** The count of consecutive failures restarts after this time without a failure. */
const failuresForgottenMs = 60 * 60_000;
/** The number of replaced copies from which a record forgets ordinary ones. They stay on their nodes until a user removes them. */
const replacedMax = 32;

/**
 * Plans the next step of a transfer, which replaces the home copy (the one valid copy) of `volumes`. The destination
 * first copies while the tasks run. In the final stage the tasks stop, and then the home switches.
 */
export function advanceTransfer(
  view: StoreView,
  volumes: readonly [Volume, ...Volume[]],
  transfer: VolumeTransfer,
  nowMs: number,
): GroupPlan {
  const node = view.get("node", transfer.toNodeId);
  const reports = volumes.map((volume) => transferReportOf(volume, node));
  const cancel = (reason: string): GroupPlan => ({
    volumes: volumes.map((volume) => withTransferCancelled(volume, reason, nowMs, reports)),
  });
  if (node === undefined) return cancel("its target was removed from the swarm");
  const group = placementGroupOf(view, volumes[0]);
  const isNoLongerNeeded = !transfer.isRequested && !mustMove(view, group);
  if (isNoLongerNeeded) return cancel("");
  // If the lost host is seen again, its newer data wins. A user who stops the services chooses to wait for that.
  const isLost = ({ home, outage }: Volume) =>
    outage?.isFenced && isDown(view.get("node", home?.nodeId ?? ""));
  if (transfer.automatic && (!volumes.every(isLost) || areUsersStopped(view, volumes)))
    return cancel("");
  const failure = failureOf(view, volumes, group, node);
  if (failure !== "") return cancel(failure);
  // After a leader change, wait for the node to reconnect, since its earlier reports may be stale.
  if (node.status?.state !== "READY_NODE") return { volumes };
  const tasks = volumes.flatMap((volume) => [
    ...tasksAtHome(view, volume),
    ...foreignTasksOn(view, volume, node.id),
  ]);
  // A task that was lost with its node has no replacement if its restart condition is "none". Stopping it for the
  // transfer gives it one.
  const mustStop = (task: Task) => isLive(task) || (transfer.automatic && !task.moving);
  const stopTaskIds = [...new Set(tasks.filter(mustStop).map(({ id }) => id))];
  const isFinal = transfer.stage === "STAGE_FINAL";
  // One Raft entry stops a limited number of tasks, so the final stage may need several rounds.
  if (isFinal && stopTaskIds.length > 0) return { volumes, stopTaskIds };
  if (!volumes.every((volume) => isStageDone(volume, node))) return { volumes };
  if (isFinal) {
    // A node that is down never reports the end of its tasks, so what is known of its host decides.
    const hasWriter =
      tasks.some((task) => !isDown(view.get("node", task.nodeId))) ||
      volumes.some((volume) => waitsForFormerHost(view, volume));
    const atMs = Math.max(agreedNowMs(view, nowMs), confirmedMs(view));
    return {
      volumes: hasWriter
        ? volumes
        : volumes.map((volume) => withHomeSwitched(view, volume, node, atMs)),
    };
  }
  if (waitsForJob(view, volumes)) return { volumes };
  const final = { stage: "STAGE_FINAL", since: toTimestamp(nowMs) } as const;
  return {
    volumes: volumes.map((volume) => ({
      ...volume,
      transfer: volume.transfer && { ...volume.transfer, ...final },
    })),
    stopTaskIds,
  };
}

/** Cancels the volume's transfer and records the failure. `reason` is "" if the transfer is just no longer needed. */
export function withTransferCancelled(
  volume: Volume,
  reason: string,
  nowMs: number,
  reports: readonly (TransferReport | undefined)[] = [],
): Volume {
  const { transfer, failure: before } = volume;
  if (transfer === null) return volume;
  const isRepeated = before !== null && nowMs - timestampMs(before.at) < failuresForgottenMs;
  const isDataLoss = reports.some((report) => report?.isDataLoss);
  const failure = {
    transferId: transfer.id,
    reason,
    at: toTimestamp(nowMs),
    toNodeId: transfer.toNodeId,
    count: isRepeated && !transfer.isRequested ? before.count + 1 : 1,
    ...(isDataLoss && !transfer.isRequested && { isDataLoss }),
    ...(transfer.automatic && { attempts: attemptsAfter(volume, reports) }),
  };
  // TRANSFER_USE switches to an existing copy, which must survive. Other kinds leave a partial copy behind.
  const discarded = transfer.kind === "TRANSFER_USE" ? [] : [transfer.copyId];
  return {
    ...volume,
    transfer: null,
    failure: reason === "" ? null : failure,
    discardedCopyIds: [...volume.discardedCopyIds, ...discarded],
  };
}

/** What the target has reported about the volume's transfer. */
export function transferReportOf(
  { transfer }: Volume,
  node: Node | undefined,
): TransferReport | undefined {
  return inventoryOf(node)?.transfers.find(
    ({ transferId, copyId }) => transferId === transfer?.id && copyId === transfer.copyId,
  );
}

/** Whether a move must wait for a running job, which would have to start over if it were stopped. */
export function waitsForJob(view: StoreView, volumes: readonly Volume[]): boolean {
  return volumes
    .filter(({ transfer }) => transfer?.kind === "TRANSFER_MOVE")
    .flatMap((volume) => {
      const evicted = evictableTasksOn(view, volume, volume.home?.nodeId ?? "");
      return tasksAtHome(view, volume).filter((task) => !evicted.includes(task));
    })
    .some((task) => isLive(task) && task.jobIteration !== null);
}

function failureOf(
  view: StoreView,
  volumes: readonly [Volume, ...Volume[]],
  group: readonly Volume[],
  node: Node,
): string {
  const host = hostnameOf(node);
  if (isDown(node) || node.description?.shuttingDown === true) return `node ${host} went down`;
  const reported = volumes.map((volume) => transferReportOf(volume, node)?.failure).find(Boolean);
  if (reported) return `node ${host}: ${reported}`;
  const [{ transfer, name }] = volumes;
  if (
    transfer?.kind === "TRANSFER_USE" &&
    !copiesOn(node, name).some(({ id }) => id === transfer.copyId)
  ) {
    return `node ${host} no longer has that copy`;
  }
  const cloneFailure =
    transfer?.source &&
    transfer.stage === "STAGE_COPYING" &&
    cloneSourceBlocker(view, transfer.source);
  if (cloneFailure) return cloneFailure;
  const isMove = transfer?.kind === "TRANSFER_MOVE";
  const sourceFailure = volumes
    .map((volume) => (isMove ? sourceBlocker(view, volume) : ""))
    .find(Boolean);
  if (sourceFailure) return sourceFailure;
  // The remaining checks need the current reports of a connected node.
  if (node.status?.state !== "READY_NODE") return capabilityBlocker(node);
  const targetFailure = targetBlocker(view, volumes, node);
  if (targetFailure !== "") return targetFailure;
  if (transfer?.automatic) return nodeRefusal(view, usersToMoveAll(view, volumes), node);
  if (!isMove) return "";
  const ignoresPlacement = isOwnersMove(view, volumes, transfer?.isRequested === true);
  return nodeRefusal(view, ignoresPlacement ? [] : usersToPlace(view, group), node);
}

function isStageDone(volume: Volume, node: Node): boolean {
  const { transfer } = volume;
  if (transfer?.kind === "TRANSFER_USE") return true;
  const report = transferReportOf(volume, node);
  if (report?.isDone !== true) return false;
  return transfer?.kind !== "TRANSFER_MOVE" || report.stage === transfer.stage;
}

function withHomeSwitched(view: StoreView, volume: Volume, node: Node, nowMs: number): Volume {
  const { outage: _outage, ...rest } = volume;
  const { transfer, home } = volume;
  if (transfer === null) return volume;
  const { copyId, kind, backupAt, automatic } = transfer;
  const at = toTimestamp(nowMs);
  const metadataLoss = transferReportOf(volume, node)?.metadataLoss;
  // A move preserves the identity of the data. Every other kind of transfer replaces the data.
  const dataId = kind === "TRANSFER_MOVE" && home ? (home.dataId ?? home.copyId) : transfer.id;
  // The old copy's node may have been found to be down only after the transfer began.
  const wasUnusable = transfer.isFailover || (kind !== "TRANSFER_MOVE" && isFailover(view, volume));
  const failover = wasUnusable && {
    failoverKind: kind,
    ...(backupAt && { backupAt }),
    ...(automatic && { automatic: { ...automatic, ...(metadataLoss && { metadataLoss }) } }),
  };
  const expires = kind === "TRANSFER_MOVE";
  const details = { at, expires, ...(failover || (!expires && { replacedBy: kind })) };
  // Equality with the backup proves nothing if the restore may have lost a part of it.
  const isComparable = wasUnusable && backupAt && !transfer.allowsMetadataLoss && !metadataLoss;
  const { id, snapshotId } = transfer;
  const comparison = {
    id,
    copyId: home?.copyId ?? "",
    snapshotId,
    outcome: "COMPARISON_PENDING",
  } as const;
  const old = home?.copyId
    ? [
        {
          copyId: home.copyId,
          nodeId: home.nodeId,
          ...details,
          ...(isComparable && { comparison }),
        },
      ]
    : [];
  // The record makes the new node wait for a lease before its first task, so the policy applies without a gap.
  const lease = automatic && home?.lease && { lease: { ...home.lease, managerSets: [] } };
  const backups =
    volume.backups && backupAt ? withRestored(volume.backups, backupAt) : volume.backups;
  return {
    ...rest,
    home: { nodeId: node.id, copyId, hostname: hostnameOf(node), isNew: true, dataId, ...lease },
    backups: withRestorePointKept(backups, transfer.snapshotId, dataId),
    transfer: null,
    failure: null,
    replaced: limitReplaced([...volume.replaced, ...old].filter((copy) => copy.copyId !== copyId)),
  };
}

// The backup that a volume was restored from is also a backup of its new data.
function withRestorePointKept(
  backups: Volume["backups"],
  restoredId: string,
  dataId: string,
): Volume["backups"] {
  if (!backups?.restorePoint || !restoredId.startsWith(backups.restorePoint.snapshotId))
    return backups;
  return { ...backups, restorePoint: { ...backups.restorePoint, dataId } };
}

// Drops the oldest record that does not protect newer writes. Without its record, `status` would not name such a copy.
function limitReplaced(copies: ReplacedCopy[]): ReplacedCopy[] {
  if (copies.length <= replacedMax) return copies;
  const dropped = copies.slice(0, -1).find((copy) => !mayHaveNewerWrites(copy));
  return copies.filter((copy) => copy !== dropped);
}
