import type { Volume } from "../../../gen/skep/Volume.ts";
import { agreedNowMs } from "../../../model/agreed-time.ts";
import { declinesBackups, hasBackupSchedule } from "../../../model/backups/backup-labels.ts";
import { timestampMs, toTimestamp } from "../../../model/time.ts";
import { type Decision, type Reconciler, restAfter } from "../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import { writeStatus } from "./checks/health-job.ts";
import { backupDueMsOf } from "./plan-backup.ts";
import { planBackupGroup } from "./plan-group.ts";

/** The key of the repository, which is no volume's id. */
const repositoryKey = "";
/** For a repository that is older than the default schedule: the time in which its users can leave volumes out. */
const noticeMs = 3_600_000;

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
    if (["service", "cluster", "expiry"].includes(event.table)) return allKeys(view);
    if (event.table !== "node") return [];
    const { id } = event.object;
    return idsWithBackupWork(
      view,
      ({ home, backups }) => home?.nodeId === id || backups?.run?.nodeId === id,
    );
  },
  allKeys,
  reconcile(view, key, context) {
    const nowMs = agreedNowMs(view, context.nowMs);
    if (key === repositoryKey) return planDefaultStart(view, nowMs);
    const volume = view.get("volume", key);
    if (volume === undefined) return { changes: [] };
    const changed = planBackupGroup(view, volume, { ...context, nowMs });
    if (changed.length > 0) return { changes: [(tx) => write(tx, changed)] };
    // A due but blocked backup needs no timer: the event that unblocks it triggers a reconcile.
    const dueMs = backupDueMsOf(view, volume, nowMs) ?? 0;
    if (dueMs <= nowMs) return { changes: [] };
    // Each change of a service wakes all volumes, and a policy costs as much as reading ten objects.
    const restMs = restAfter(10 * view.count("volume"));
    return { changes: [], wakeAtMs: context.nowMs + dueMs - nowMs, ...(restMs > 0 && { restMs }) };
  },
};

function planDefaultStart(view: StoreView, nowMs: number): Decision {
  const status = view.cluster()?.repository?.status;
  const startMs = timestampMs(status?.defaultScheduleAt);
  // A start far in the future comes from a wrong clock.
  if (!status || (startMs > 0 && startMs <= nowMs + 2 * noticeMs)) return { changes: [] };
  const defaultScheduleAt = toTimestamp(nowMs + noticeMs);
  return { changes: [(tx) => writeStatus(tx, { defaultScheduleAt })] };
}

function allKeys(view: StoreView): string[] {
  return [repositoryKey, ...idsWithBackupWork(view, () => true)];
}

// One change, so that a group is never split between two commits.
function write(tx: Transaction, volumes: readonly Volume[]): void {
  for (const volume of volumes) tx.update("volume", volume);
}

function idsWithBackupWork(view: StoreView, matches: (volume: Volume) => boolean): string[] {
  const hasRepository = Boolean(view.cluster()?.repository);
  const isActive = ({ labels, backups }: Volume) =>
    Boolean(backups?.run || backups?.requestedId || backups?.missing) ||
    (hasRepository ? !declinesBackups(labels) : hasBackupSchedule(labels));
  return [...view.all("volume")]
    .filter((volume) => isActive(volume) && matches(volume))
    .map(({ id }) => id);
}
