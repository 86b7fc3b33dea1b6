import type { Volume } from "../../../../gen/skep/Volume.ts";
import { agreedNowMs } from "../../../../model/agreed-time.ts";
import { hasBackupSchedule } from "../../../../model/backups/backup-labels.ts";
import type { Reconciler } from "../../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { dueMsOf } from "./plan-backup.ts";
import { planGroup } from "./plan-group.ts";

/** A longer timer would be wrong after a change of the system time. */
const longestWaitMs = 3_600_000;

/** Begins the backups of volumes, and records how they end. Keys are the ids of volumes. */
export const backupReconciler: Reconciler = {
  name: "backups",
  keysOf(event, view) {
    if (event.table === "volume") {
      // The other volumes of its task may be waiting for it.
      const nodeIds = [event.object, event.previous].map((volume) => volume?.home?.nodeId);
      return [event.object.id, ...keysOf(view, ({ home }) => nodeIds.includes(home?.nodeId))];
    }
    if (event.table === "service" || event.table === "cluster") return keysOf(view, () => true);
    if (event.table !== "node") return [];
    const { id } = event.object;
    return keysOf(view, ({ home, backups }) => home?.nodeId === id || backups?.run?.nodeId === id);
  },
  allKeys: (view) => keysOf(view, () => true),
  reconcile(view, key, context) {
    const volume = view.get("volume", key);
    if (volume === undefined) return { changes: [] };
    const nowMs = agreedNowMs(view, context.nowMs);
    const changed = planGroup(view, volume, { ...context, nowMs });
    if (changed.length > 0) return { changes: [(tx) => write(tx, changed)] };
    // A backup that is due and waits begins after the event that clears its way.
    const dueMs = dueMsOf(view, volume, nowMs) ?? 0;
    if (dueMs <= nowMs) return { changes: [] };
    return { changes: [], wakeAtMs: context.nowMs + Math.min(dueMs - nowMs, longestWaitMs) };
  },
};

// One change, so that a group is never split between two commits.
function write(tx: Transaction, volumes: readonly Volume[]): void {
  for (const volume of volumes) tx.update("volume", volume);
}

function keysOf(view: StoreView, matches: (volume: Volume) => boolean): string[] {
  const isActive = ({ labels, backups }: Volume) =>
    Boolean(backups?.run || backups?.requestedId || backups?.missing || hasBackupSchedule(labels));
  return [...view.all("volume")]
    .filter((volume) => isActive(volume) && matches(volume))
    .map(({ id }) => id);
}
