import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { defined } from "../../../base/defined.ts";
import { failedPrecondition, invalidArgument } from "../../../base/errors.ts";
import type { GetBackupStatusResponse } from "../../../gen/skep/GetBackupStatusResponse.ts";
import type { KeptHostname } from "../../../gen/skep/KeptHostname.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { RestoreVolumeRequest } from "../../../gen/skep/RestoreVolumeRequest.ts";
import type { SavedVolume } from "../../../gen/skep/SavedVolume.ts";
import type { Timestamp } from "../../../gen/skep/Timestamp.ts";
import type { TransferResponse } from "../../../gen/skep/TransferResponse.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import { isExcludedFromBackups } from "../../../model/backups/backup-labels.ts";
import { withRestoredHostnames } from "../../../model/backups/saved-hostnames.ts";
import { toTimestamp } from "../../../model/time.ts";
import { hostnameOf } from "../../../model/volumes/copies.ts";
import { declaredOwnerOf } from "../../../model/volumes/owner.ts";
import { completeObject } from "../../../store/object-codecs.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import { consistencyGroupOf, isUnused } from "../../storage/manager/volumes/consistency-group.ts";
import { checkHostsAreLost, giveUpAwaitedHost } from "../../storage/manager/volumes/former-host.ts";
import { listVolumes } from "../../storage/manager/volumes/list-volumes.ts";
import { noSuchVolume } from "../../storage/manager/volumes/remove-volumes.ts";
import {
  checkNoTransfer,
  startTransfer,
  type TransferContext,
  volumeIdForm,
} from "../../storage/manager/volumes/start-transfer.ts";
import { backupBlocker } from "./backup-blocker.ts";
import { backupDueMsOf, backupReportOf, noBackups } from "./plan-backup.ts";
import { noRepositoryText } from "./repository/no-repository.ts";
import { restoreTarget } from "./restore-target.ts";

// User requests for backups and restores. Each throws NOT_FOUND, INVALID_ARGUMENT or FAILED_PRECONDITION before it
// changes anything.

/**
 * Queues a backup and returns its id. A running backup does not satisfy the request, as it may predate recent writes.
 */
export function requestBackup(tx: Transaction, ref: string, newId: () => string): string {
  const volume = trackedVolume(tx, ref);
  const blocker = backupBlocker(tx, volume);
  if (blocker !== undefined)
    throw failedPrecondition(`volume ${ref} cannot be backed up: ${blocker.reason}`);
  const backups = volume.backups ?? noBackups;
  if (backups.requestedId !== "") return backups.requestedId;
  const requestedId = newId();
  tx.update("volume", { ...volume, backups: { ...backups, requestedId } });
  return requestedId;
}

/** The state of a volume's backups, with the progress of the running one. */
export function backupStatus(view: StoreView, ref: string): GetBackupStatusResponse {
  const volume = trackedVolume(view, ref);
  const backups = volume.backups ?? noBackups;
  const node = view.get("node", backups.run?.nodeId ?? "");
  const dueMs = backupDueMsOf(view, volume);
  return {
    backups,
    report: (backups.run && backupReportOf(view, backups.run)) ?? null,
    hostname: node === undefined ? "" : hostnameOf(node),
    nextAt: dueMs === undefined ? null : toTimestamp(dueMs),
  };
}

/** Starts restoring a volume along with its consistency group: the volumes that its tasks also write to. */
export function requestRestore(
  tx: Transaction,
  request: Omit<RestoreVolumeRequest, "node">,
  requestedNode: Node | undefined,
  context: TransferContext,
): TransferResponse {
  for (const { ref, snapshotId } of [request, ...request.companions]) {
    if (volumeIdForm.test(ref) && /^[\da-f]{64}$/.test(snapshotId)) continue;
    const text = `volume ${JSON.stringify(ref.slice(0, 300))}: the name or the backup's id is not valid`;
    throw invalidArgument(text);
  }
  if (!tx.cluster()?.repository) throw failedPrecondition(noRepositoryText);
  const [name = ""] = request.ref.split("@");
  const volume =
    tx.get("volume", request.ref) ?? completeObject("volume", { id: request.ref, name });
  const { allowsMetadataLoss, givesUpHost } = request;
  const repeated = giveUpAwaitedHost(
    tx,
    request.ref,
    { givesUpHost, nodeId: requestedNode?.id },
    ({ snapshotId }) => snapshotId !== "" && request.snapshotId.startsWith(snapshotId),
  );
  if (repeated) return repeated;
  checkNoTransfer(tx, volume);
  const restored = [request, ...companionsToRestore(tx, volume, request)];
  const volumeIds = restored.map(({ ref }) => ref);
  checkHostsAreLost(tx, volumeIds, givesUpHost);
  const kind = "TRANSFER_RESTORE";
  const totalBytes = restored.reduce((sum, saved) => sum + saved.diskBytes, 0);
  const data = { kind, diskBytes: totalBytes } as const;
  const node = restoreTarget(tx, volume, data, requestedNode);
  const transferId = context.newId();
  for (const { ref, snapshotId, diskBytes, writers } of restored) {
    const backupAt = ownBackupTime(tx, { ...request, ref, snapshotId });
    const plan = {
      kind,
      node,
      snapshotId,
      diskBytes,
      ...defined({ backupAt, allowsMetadataLoss, givesUpHost }),
    } as const;
    startTransfer(tx, ref, plan, context, transferId);
    if (request.stack) returnToOwner(tx, ref, request.stack);
    if (writers) recordHostnames(tx, ref, writers.hostnames);
  }
  return { transferId, volumeIds };
}

// The time of the backup, if it is one of the volume that it replaces.
function ownBackupTime(
  view: StoreView,
  { ref, snapshotId, backupAt, isFromOther }: Omit<RestoreVolumeRequest, "node">,
): Timestamp | undefined {
  const volume = view.get("volume", ref);
  if (volume === undefined || isFromOther) return undefined;
  // The repository has the time only in seconds, so the record of the last backup is preferred.
  const last = volume.backups?.result;
  return (
    (last?.snapshotId && snapshotId.startsWith(last.snapshotId) ? last.at : backupAt) ?? undefined
  );
}

function recordHostnames(tx: Transaction, id: string, saved: readonly KeptHostname[]): void {
  const volume = tx.get("volume", id);
  if (volume === undefined) return;
  const hostnames = { records: withRestoredHostnames(volume, saved) };
  tx.update("volume", { ...volume, backups: { ...(volume.backups ?? noBackups), hostnames } });
}

// When a removed volume is restored, reassigns it to the stack that owned it.
function returnToOwner(tx: Transaction, id: string, stack: string): void {
  const volume = tx.get("volume", id);
  if (volume === undefined || volume.home !== null || declaredOwnerOf(volume) !== "") return;
  const ownerLabel = { [stackLabel]: stack };
  tx.update("volume", {
    ...volume,
    owner: { stack, claim: "CLAIM_LABEL" },
    labels: { ...volume.labels, ...ownerLabel },
    ownLabels: { ...volume.ownLabels, ...ownerLabel },
  });
}

/** Which of the other volumes in the same backup are restored too. Throws if the backup lacks one that is needed. */
function companionsToRestore(
  view: StoreView,
  volume: Volume,
  { companions: saved, alone, isConfirmed }: Omit<RestoreVolumeRequest, "node">,
): SavedVolume[] {
  if (alone) return [];
  if (isConfirmed) return saved; // The user has confirmed exactly this list.
  const group = consistencyGroupOf(view, volume);
  if (isUnused(view, volume)) {
    return saved.filter(
      ({ ref }) => !view.get("volume", ref) || group.some(({ id }) => id === ref),
    );
  }
  return group.flatMap(({ id, home, labels }) => {
    const found = saved.find(({ ref }) => ref === id);
    if (found !== undefined) return found;
    const hasData = Boolean(home?.copyId);
    if (!hasData || isExcludedFromBackups(labels)) return [];
    throw failedPrecondition(
      `a task writes volume ${volume.id} together with volume ${id}, which this backup does not have: choose another, or add --alone to restore only this volume`,
    );
  });
}

/** Looks up a volume, and throws unless it is of a kind that can be backed up. */
export function trackedVolume(view: StoreView, ref: string): Volume {
  const volume = view.get("volume", ref);
  const [listed] = ref === "" ? [] : listVolumes(view, ref);
  if (volume !== undefined && listed?.policy !== "cache") return volume;
  if (listed === undefined) throw noSuchVolume(ref);
  throw failedPrecondition(
    `volume ${ref} has no backups, because its policy is ${listed.policy}: only local volumes that stay with their tasks are backed up`,
  );
}
