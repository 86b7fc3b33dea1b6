import { errorMessage } from "../../../base/errors.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { keeperOf } from "../../../model/mounts/kept-paths.ts";
import { containerIdOf } from "../../../model/task-name.ts";
import { anonymousPathsOf } from "../kept/kept-folders.ts";
import { type NamingDeps, nameVolume } from "../kept/name-volume.ts";

/** Names the anonymous volumes of the tasks that an earlier version had in service. Never rejects. */
export async function adoptKeptFolders(tasks: Iterable<Task>, deps: NamingDeps): Promise<void> {
  for (const task of tasks) {
    const [keeper, info] = [keeperOf(task), deps.runtime.find(containerIdOf(task.id))];
    if (!keeper || !info?.startedAtMs) continue;
    if (info.state !== "running" && task.desiredState !== "RUNNING") continue;
    try {
      for (const path of anonymousPathsOf(task, deps))
        await nameVolume(info.id, keeper, path, deps);
    } catch (error) {
      const fields = { taskId: task.id, err: errorMessage(error) };
      deps.log.warn(fields, "could not name the volume of a task; the next task will retry");
    }
  }
}
