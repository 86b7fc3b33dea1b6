import { elapsedInWords } from "../../../../base/elapsed.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { timestampMs } from "../../../../model/time.ts";
import { isDown } from "../../../../model/volumes/copies.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { backupBlocker } from "../../../backups/manager/backup-blocker.ts";
import { backupPolicyOf } from "../../../backups/manager/backup-policy.ts";
import { backupDueMsOf } from "../../../backups/manager/plan-backup.ts";
import { swarmIntervalMs } from "../../../backups/model/swarm-interval.ts";
import { escalateIf } from "./levels.ts";
import { metadataLossProblems } from "./metadata-losses.ts";
import { problemOf, swarmSubject } from "./problem.ts";

/** A backup is overdue if it has not started this long after its scheduled time. */
const lateMs = 3_600_000;
/** A running backup is considered stuck after this long. */
const runMsMax = 6 * 3_600_000;

/**
 * Reports a failed or overdue scheduled backup, or a lost backup. Manual backups report their outcome to the caller
 * instead.
 */
export function volumeBackupProblems(view: StoreView, volume: Volume, nowMs: number): Problem[] {
  const { id, backups, home } = volume;
  const subject = volumeSubject(volume);
  // A lost backup is made again even without a schedule, if the volume still has its home copy (the one valid copy).
  const expectsBackup = backupPolicyOf(view, volume).isScheduled || (backups?.missing && home);
  const fault = expectsBackup ? backupFault(view, volume, nowMs) : undefined;
  const problems = fault
    ? [problemOf(subject, "backup", `the backup of volume ${id} ${fault}`)]
    : [];
  if (backups?.expiry?.error) {
    const text = `old backups of volume ${id} cannot be removed: ${backups.expiry.error}`;
    problems.push(problemOf(subject, "backup", text, "expiry"));
  }
  return [...problems, ...metadataLossProblems(view, volume, nowMs)];
}

/** Reports a backup repository that is missing, damaged, or could not be checked. */
export function repositoryProblems(view: StoreView): Problem[] {
  const { isGone, listError, unreadableSnapshots, damage, checkError } =
    view.cluster()?.repository?.status ?? {};
  const why = '"skep swarm repository show" says why';
  const accessFault = (): string | undefined => {
    if (isGone)
      return 'is gone or was replaced: bring it back, or run "skep swarm repository set" to make all backups again';
    if (listError && unreadableSnapshots)
      return 'has unreadable snapshots, so no backup expires and a restore needs --at: for their files, run "skep swarm repository show"';
    if (listError) return `cannot be read: ${why}`;
    return checkError && `could not be checked: ${why}`;
  };
  const faults = {
    repository: accessFault(),
    damage:
      damage &&
      'is damaged, so some backups cannot be restored: run "skep swarm repository repair"',
  };
  return Object.entries(faults).flatMap(([topic, fault]) => {
    if (!fault) return [];
    const problem = problemOf(swarmSubject, "backup", `the repository for backups ${fault}`, topic);
    return escalateIf(Boolean(isGone), "critical", problem);
  });
}

/** Reports failed or overdue backups of the cluster state. Omits the error text, which only administrators may see. */
export function swarmBackupProblems(view: StoreView, nowMs: number): Problem[] {
  const { spec, status } = view.cluster()?.repository ?? {};
  if (!status) return [];
  const advice = '"skep swarm repository show" says more';
  // A new repository has no backup yet. Its `prunedAt` starts out as its creation time.
  const dueMs = timestampMs(status.backupAt ?? status.prunedAt) + swarmIntervalMs(spec);
  const problems: Problem[] = [];
  if (status.backupError !== "" || nowMs - dueMs > lateMs) {
    const fault = status.backupError === "" ? "is overdue" : "has failed";
    problems.push(problemOf(swarmSubject, "backup", `the backup of the swarm ${fault}: ${advice}`));
  }
  if (status.pruneError !== "") {
    const text = `old backups could not be removed: ${advice}`;
    problems.push(problemOf(swarmSubject, "backup", text, "prune"));
  }
  return problems;
}

function backupFault(view: StoreView, volume: Volume, nowMs: number): string | undefined {
  const { backups, home } = volume;
  if (backups?.error) return `has failed: ${backups.error}`;
  // A down node is reported separately, and may be back before the backup is due.
  const blocker =
    home && isDown(view.get("node", home.nodeId)) ? undefined : backupBlocker(view, volume);
  if (blocker?.isTransient === false) return `cannot be made: ${blocker.reason}`;
  if (backups?.missing && home)
    return "is missing from the repository or may be damaged, and is being made again";
  const since = (ms: number): string => elapsedInWords(nowMs - ms).toLowerCase();
  if (backups?.run) {
    const beganMs = timestampMs(backups.triedAt);
    return nowMs - beganMs > runMsMax ? `has not ended after ${since(beganMs)}` : undefined;
  }
  // A volume without data has nothing to save.
  const dueMs = home?.copyId ? backupDueMsOf(view, volume) : undefined;
  return dueMs !== undefined && nowMs - dueMs > lateMs
    ? `is overdue by ${since(dueMs)}`
    : undefined;
}
