import { elapsedInWords } from "../../base/elapsed.ts";
import type { Problem } from "../../gen/skep/Problem.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import { hasBackupSchedule } from "../../model/backups/backup-labels.ts";
import { durationMs, timestampMs } from "../../model/time.ts";
import { stackLabel } from "../../model/validate/annotations.ts";
import type { StoreView } from "../../store/store-view.ts";
import { dueMsOf } from "../backups/plan-backup.ts";
import { problemOf, theSwarm } from "./problem.ts";

/** A backup is overdue when it has not begun this long after its time. */
const lateMs = 3_600_000;
/** Or when it has not ended after this long. */
const runMsMax = 6 * 3_600_000;

/** Pure: that a scheduled backup has failed or is overdue. Who asks for a single backup sees its outcome. */
export function volumeBackupProblems(volume: Volume, nowMs: number): Problem[] {
  const text = hasBackupSchedule(volume.labels) ? backupFault(volume, nowMs) : undefined;
  if (text === undefined) return [];
  const { id, labels } = volume;
  const subject = { object: "volume", objectId: id, name: id, stack: labels[stackLabel] ?? "" };
  return [problemOf(subject, "backup", `the backup of volume ${id} ${text}`)];
}

/** Pure: the same for the swarm's own backups. Only administrators may see their errors. */
export function swarmBackupProblems(view: StoreView, nowMs: number): Problem[] {
  const { spec, status } = view.cluster()?.repository ?? {};
  if (!status) return [];
  const advice = '"skep swarm repository show" says more';
  // A new repository has no backup yet, and counts as just pruned.
  const dueMs =
    timestampMs(status.backupAt ?? status.prunedAt) + durationMs(spec?.clusterInterval, 0);
  const problems: Problem[] = [];
  if (status.backupError !== "" || nowMs - dueMs > lateMs) {
    const fault = status.backupError === "" ? "is overdue" : "has failed";
    problems.push(problemOf(theSwarm, "backup", `the backup of the swarm ${fault}: ${advice}`));
  }
  if (status.pruneError !== "") {
    const text = `old backups could not be removed: ${advice}`;
    problems.push(problemOf(theSwarm, "backup", text, "prune"));
  }
  return problems;
}

function backupFault(volume: Volume, nowMs: number): string | undefined {
  const { backups, home } = volume;
  if (backups?.error) return `has failed: ${backups.error}`;
  const since = (ms: number): string => elapsedInWords(nowMs - ms).toLowerCase();
  if (backups?.run) {
    const beganMs = timestampMs(backups.triedAt);
    return nowMs - beganMs > runMsMax ? `has not ended after ${since(beganMs)}` : undefined;
  }
  // A volume without data has nothing to save.
  const dueMs = home?.copyId ? dueMsOf(volume) : undefined;
  return dueMs !== undefined && nowMs - dueMs > lateMs
    ? `is overdue by ${since(dueMs)}`
    : undefined;
}
