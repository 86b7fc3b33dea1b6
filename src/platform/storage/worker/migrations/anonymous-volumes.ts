import { errorMessage } from "../../../../base/errors.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { managedSlotOf } from "../../../../model/mounts/managed-paths.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import { anonymousPathsOf } from "../managed/managed-folders.ts";
import { type NamingDeps, renameToManagedVolume } from "../managed/name-volume.ts";
import { type ClassifierDeps, withLocalImage } from "../managed/task-classifier.ts";

/** Converts the anonymous volumes of live tasks that earlier releases started into managed volumes. Never rejects. */
export async function migrateAnonymousVolumes(
  tasks: Iterable<Task>,
  deps: NamingDeps & ClassifierDeps,
): Promise<void> {
  for (const assigned of tasks) {
    const task = withLocalImage(assigned, deps);
    const managedSlot = managedSlotOf(task);
    const info = deps.runtime.find(containerIdOf(task.id));
    if (!managedSlot || !info?.startedAtMs) continue;
    if (info.state !== "running" && task.desiredState !== "RUNNING") continue;
    try {
      for (const path of anonymousPathsOf(task, task, deps))
        await renameToManagedVolume(info.id, managedSlot, path, deps);
    } catch (error) {
      const fields = { taskId: task.id, err: errorMessage(error) };
      deps.log.warn(fields, "could not name the volume of a task; the next task will retry");
    }
  }
}
