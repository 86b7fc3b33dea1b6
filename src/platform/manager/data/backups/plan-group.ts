import type { BackupGroup } from "../../../../gen/skep/BackupGroup.ts";
import type { BackupRun } from "../../../../gen/skep/BackupRun.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { refusesBackups } from "../../../../model/backups/backup-labels.ts";
import { activeCopyOn } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { linkedVolumesOf } from "../volumes/linked-volumes.ts";
import type { TransferContext } from "../volumes/start-transfer.ts";
import { backupBlocker } from "./backup-blocker.ts";
import { noBackups, planBackup, runOf, withFailure } from "./plan-backup.ts";
import { markIfUnused, resumeIfUsed } from "./suspended-schedule.ts";

/**
 * Pure: the volumes whose backups change next. Volumes that a task writes together begin together, because a database
 * cannot recover from data and a log of different instants.
 */
export function planGroup(view: StoreView, volume: Volume, context: TransferContext): Volume[] {
  const awake = resumeIfUsed(view, volume);
  if (awake !== undefined) return [{ ...volume, backups: awake }];
  const backups = planBackup(view, volume, context);
  const before = volume.backups ?? noBackups;
  if (backups === undefined) {
    if (!before.run?.group || isComplete(view, before.run.group)) return [];
    const requestedId = before.requestedId || before.run.id;
    return [{ ...volume, backups: { ...before, run: null, requestedId } }];
  }
  const { run, triedAt } = backups;
  const others = run === null ? [] : savedWith(view, volume, run);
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
    const own = other.backups ?? noBackups;
    const id = own.requestedId || context.newId();
    const joined = { ...runOf(other, id), ...markIfUnused(view, other), group };
    return { ...other, backups: { ...own, requestedId: "", triedAt, run: joined } };
  };
  return [{ ...volume, backups: { ...backups, run: { ...run, group } } }, ...others.map(join)];
}

// No task writes a volume of another node together with this one.
function savedWith(view: StoreView, volume: Volume, { nodeId }: BackupRun): Volume[] {
  return linkedVolumesOf(view, volume, "written").filter(
    ({ name, home, labels }) =>
      home?.nodeId === nodeId &&
      (home.copyId !== "" || activeCopyOn(view.get("node", nodeId), name) !== undefined) &&
      (!refusesBackups(labels) || refusesBackups(volume.labels)),
  );
}

// The node gives up a group of which one order has ended, so the others must begin again.
function isComplete(view: StoreView, { id, volumeIds }: BackupGroup): boolean {
  return volumeIds.every(
    (volumeId) => view.get("volume", volumeId)?.backups?.run?.group?.id === id,
  );
}
