import { elapsedInWords } from "../../../../base/elapsed.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { hasBackupSchedule } from "../../../../model/backups/backup-labels.ts";
import { swarmIntervalMs } from "../../../../model/backups/swarm-interval.ts";
import { timestampMs } from "../../../../model/time.ts";
import { isDown } from "../../../../model/volumes/copies.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { backupBlocker } from "../../data/backups/backup-blocker.ts";
import { dueMsOf } from "../../data/backups/plan-backup.ts";
import { raisedIf } from "./levels.ts";
import { problemOf, theSwarm } from "./problem.ts";

/** A backup is overdue when it has not begun this long after its time. */
const lateMs = 3_600_000;
/** Or when it has not ended after this long. */
const runMsMax = 6 * 3_600_000;

/** Pure: that a scheduled backup fails or is overdue, or a backup is lost. Who asks for a single one sees its outcome. */
export function volumeBackupProblems(view: StoreView, volume: Volume, nowMs: number): Problem[] {
  const { id, labels, backups, home } = volume;
  const subject = volumeSubject(volume);
  const isWanted = hasBackupSchedule(labels) || (backups?.missing && home);
  const fault = isWanted ? backupFault(view, volume, nowMs) : undefined;
  const problems = fault
    ? [problemOf(subject, "backup", `the backup of volume ${id} ${fault}`)]
    : [];
  if (backups?.expiry?.error) {
    const text = `old backups of volume ${id} cannot be removed: ${backups.expiry.error}`;
    problems.push(problemOf(subject, "backup", text, "expiry"));
  }
  return problems;
}

/** Pure: that the repository is gone or damaged, or that nobody can tell. */
export function repositoryProblems(view: StoreView): Problem[] {
  const { isGone, listError, damage, checkError } = view.cluster()?.repository?.status ?? {};
  const why = '"skep swarm repository show" says why';
  const faults = {
    repository: isGone
      ? 'is gone or was replaced: bring it back, or run "skep swarm repository set" to make all backups again'
      : (listError && `cannot be read: ${why}`) || (checkError && `could not be checked: ${why}`),
    damage:
      damage &&
      'is damaged, so some backups cannot be restored: run "skep swarm repository repair"',
  };
  return Object.entries(faults).flatMap(([topic, fault]) => {
    if (!fault) return [];
    const problem = problemOf(theSwarm, "backup", `the repository for backups ${fault}`, topic);
    return raisedIf(Boolean(isGone), "critical", problem);
  });
}

/** Pure: that the swarm's own backups fail or are overdue. Only administrators may see their errors. */
export function swarmBackupProblems(view: StoreView, nowMs: number): Problem[] {
  const { spec, status } = view.cluster()?.repository ?? {};
  if (!status) return [];
  const advice = '"skep swarm repository show" says more';
  // A new repository has no backup yet, and counts as just pruned.
  const dueMs = timestampMs(status.backupAt ?? status.prunedAt) + swarmIntervalMs(spec);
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

function backupFault(view: StoreView, volume: Volume, nowMs: number): string | undefined {
  const { backups, home } = volume;
  if (backups?.error) return `has failed: ${backups.error}`;
  // A node that is down is a problem of its own, and may be back in time.
  const obstacle =
    home && isDown(view.get("node", home.nodeId)) ? undefined : backupBlocker(view, volume);
  if (obstacle?.isTransient === false) return `cannot be made: ${obstacle.reason}`;
  if (backups?.missing && home)
    return "is missing from the repository or may be damaged, and is being made again";
  const since = (ms: number): string => elapsedInWords(nowMs - ms).toLowerCase();
  if (backups?.run) {
    const beganMs = timestampMs(backups.triedAt);
    return nowMs - beganMs > runMsMax ? `has not ended after ${since(beganMs)}` : undefined;
  }
  // A volume without data has nothing to save.
  const dueMs = home?.copyId ? dueMsOf(view, volume) : undefined;
  return dueMs !== undefined && nowMs - dueMs > lateMs
    ? `is overdue by ${since(dueMs)}`
    : undefined;
}
