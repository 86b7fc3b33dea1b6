import type { Task } from "../../../../gen/skep/Task.ts";
import { isLive, isUnassigned } from "../../../../manager/orchestrator/task-queries.ts";
import { isPinnedByPaths, pathConstraintOf } from "../../../../model/host-paths/path-constraint.ts";
import { withReason } from "../../../../model/reasons.ts";
import { hasNamedVolumes } from "../../../../model/volumes/task-volumes.ts";
import { volumesOfTask } from "../../../../model/volumes/tracking.ts";
import { strandedPredecessorNote } from "../../../../scheduler/volumes/database-fence.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { pendingRestoreNote } from "../../../backups/manager/auto-restore/describe-outlook.ts";
import { conditionOf } from "../../../storage/manager/volumes/describe-volume.ts";

/**
 * Sets the task's error text to the state of a moving or blocked volume, because Docker clients show that field in
 * `service ps` and while waiting for a service. The note is not stored, since it changes with the transfer's progress.
 */
export function withVolumeNote(view: StoreView, task: Task): Task {
  if (task.status === null || !isLive(task)) return task;
  if (
    view.get("node", task.nodeId)?.spec?.availability === "DRAIN" &&
    isPinnedByPaths(view, task)
  ) {
    const err = `${pathConstraintOf(view, task).note}, so service ${task.serviceAnnotations?.name} stays there: to move it, stop it, copy the path to another node, and constrain the service to that`;
    return { ...task, status: withReason({ ...task.status, err }, { kind: "host-path" }) };
  }
  const stranded = strandedPredecessorNote(view, task);
  if (stranded)
    return { ...task, status: withReason({ ...task.status, err: stranded }, { kind: "volume" }) };
  if (!hasNamedVolumes(task.spec)) return task;
  const volumes = volumesOfTask(view, task);
  // The scheduler's explanation is more informative, unless a transfer is in progress or a restore policy applies.
  const hasReason = isUnassigned(task) && task.status.err !== "";
  const note =
    volumes.map((volume) => pendingRestoreNote(view, volume)).find(Boolean) ??
    volumes
      .filter(({ transfer }) => transfer !== null || !hasReason)
      .map((volume) => conditionOf(view, volume))
      .find(({ state, note }) => state !== "new" && note !== "")?.note;
  if (note === undefined) return task;
  const isTransferring = volumes.some(({ transfer, home }) => transfer !== null || home?.isNew);
  const kind = isTransferring ? "volume-transfer" : "volume";
  return { ...task, status: withReason({ ...task.status, err: note }, { kind }) };
}
