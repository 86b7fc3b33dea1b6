import type { BackupGroup } from "../../../gen/skep/BackupGroup.ts";
import type { BackupRun } from "../../../gen/skep/BackupRun.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import { isExcludedFromBackups } from "../../../model/backups/backup-labels.ts";
import { activeCopyOn } from "../../../model/volumes/copies.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { linkedVolumesOf } from "../../storage/manager/volumes/linked-volumes.ts";
import type { TransferContext } from "../../storage/manager/volumes/start-transfer.ts";
import { backupBlocker } from "./backup-blocker.ts";
import { newBackupRun, noBackups, planBackup, withFailure } from "./plan-backup.ts";
import { markIfUnused, resumeIfUsed } from "./suspended-schedule.ts";

/**
 * Returns the volumes whose backup state changes next. Volumes that one task writes to are backed up as a group,
 * because a database cannot recover from data and a log that were taken at different times.
 */
export function planBackupGroup(
  view: StoreView,
  volume: Volume,
  context: TransferContext,
): Volume[] {
  const resumed = resumeIfUsed(view, volume);
  if (resumed !== undefined) return [{ ...volume, backups: resumed }];
  const backups = planBackup(view, volume, context);
  const before = volume.backups ?? noBackups;
  if (backups === undefined) {
    if (!before.run?.group || isGroupIntact(view, before.run.group)) return [];
    const requestedId = before.requestedId || before.run.id;
    return [{ ...volume, backups: { ...before, run: null, requestedId } }];
  }
  const { run, triedAt, pausedMs } = backups;
  const others = run === null ? [] : companionsOf(view, volume, run);
  if (run === null || others.length === 0) return [{ ...volume, backups }];
  for (const other of others) {
    const blocker = backupBlocker(view, other);
    if (other.backups?.run || blocker?.isTransient) return [];
    if (blocker === undefined) continue;
    const reason = `volume ${other.id} must be saved with it, but ${blocker.reason}`;
    return [{ ...volume, backups: withFailure({ ...backups, run: null }, reason, context.nowMs) }];
  }
  const group = { id: context.newId(), volumeIds: [volume, ...others].map(({ id }) => id) };
  const join = (other: Volume): Volume => {
    const { pausedMs: _own, ...otherBackups } = other.backups ?? noBackups;
    const id = otherBackups.requestedId || context.newId();
    const isDefault = run.isDefault && !otherBackups.requestedId && { isDefault: true };
    const joined = {
      ...newBackupRun(other, id),
      ...markIfUnused(view, other),
      ...isDefault,
      group,
    };
    const shared = { triedAt, ...(pausedMs && { pausedMs }) };
    return { ...other, backups: { ...otherBackups, requestedId: "", ...shared, run: joined } };
  };
  return [{ ...volume, backups: { ...backups, run: { ...run, group } } }, ...others.map(join)];
}

// The volumes to back up along with `volume`. Only volumes on the same node can share a writer.
function companionsOf(view: StoreView, volume: Volume, { nodeId }: BackupRun): Volume[] {
  return linkedVolumesOf(view, volume, "written").filter(({ name, home, labels }) => {
    if (home?.nodeId !== nodeId) return false;
    const hasData =
      home.copyId !== "" || activeCopyOn(view.get("node", nodeId), name) !== undefined;
    // Exclusions are ignored if this backup is itself of an excluded volume.
    const isExcluded = isExcludedFromBackups(labels) && !isExcludedFromBackups(volume.labels);
    return hasData && !isExcluded;
  });
}

// The node aborts a group as soon as one member's run ends, so the other members must then start over.
function isGroupIntact(view: StoreView, { id, volumeIds }: BackupGroup): boolean {
  return volumeIds.every(
    (volumeId) => view.get("volume", volumeId)?.backups?.run?.group?.id === id,
  );
}
