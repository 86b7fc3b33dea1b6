import type { Volume } from "../../../../gen/skep/Volume.ts";
import { agreedNowMs } from "../../../../model/agreed-time.ts";
import { hasBackupSchedule } from "../../../../model/backups/backup-labels.ts";
import type { Reconciler } from "../../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { backupDueMsOf } from "./plan-backup.ts";
import { planBackupGroup } from "./plan-group.ts";

/** Starts volume backups and records their results. Keyed by volume id. */
export const backupReconciler: Reconciler = {
  name: "backups",
  keysOf(event, view) {
    if (event.table === "volume") {
      // Also wake the other volumes on the node, which may be waiting to be backed up with the changed volume.
      const nodeIds = [event.object, event.previous].map((volume) => volume?.home?.nodeId);
      return [
        event.object.id,
        ...idsWithBackupWork(view, ({ home }) => nodeIds.includes(home?.nodeId)),
      ];
    }
    if (event.table === "service" || event.table === "cluster")
      return idsWithBackupWork(view, () => true);
    if (event.table !== "node") return [];
    const { id } = event.object;
    return idsWithBackupWork(
      view,
      ({ home, backups }) => home?.nodeId === id || backups?.run?.nodeId === id,
    );
  },
  allKeys: (view) => idsWithBackupWork(view, () => true),
  reconcile(view, key, context) {
    const volume = view.get("volume", key);
    if (volume === undefined) return { changes: [] };
    const nowMs = agreedNowMs(view, context.nowMs);
    const changed = planBackupGroup(view, volume, { ...context, nowMs });
    if (changed.length > 0) return { changes: [(tx) => write(tx, changed)] };
    // A due but blocked backup needs no timer: the event that unblocks it triggers a reconcile.
    const dueMs = backupDueMsOf(view, volume, nowMs) ?? 0;
    if (dueMs <= nowMs) return { changes: [] };
    return { changes: [], wakeAtMs: context.nowMs + dueMs - nowMs };
  },
};

// One change, so that a group is never split between two commits.
function write(tx: Transaction, volumes: readonly Volume[]): void {
  for (const volume of volumes) tx.update("volume", volume);
}

function idsWithBackupWork(view: StoreView, matches: (volume: Volume) => boolean): string[] {
  const isActive = ({ labels, backups }: Volume) =>
    Boolean(backups?.run || backups?.requestedId || backups?.missing || hasBackupSchedule(labels));
  return [...view.all("volume")]
    .filter((volume) => isActive(volume) && matches(volume))
    .map(({ id }) => id);
}
