import type { ContainerTaskDeps } from "../../../worker/executor/container-task.ts";
import { KeptFolders } from "../kept/kept-folders.ts";
import type { NamingDeps } from "../kept/name-volume.ts";
import { TaskVolumes, type TaskVolumesDeps } from "../volumes/task-volumes.ts";
import { TaskFiles, type TaskFilesDeps } from "./task-files.ts";

/** Creates the parts that give tasks their mounts. */
export function createTaskStorage(
  deps: TaskVolumesDeps & TaskFilesDeps & NamingDeps,
): Pick<ContainerTaskDeps, "volumes" | "files" | "kept"> {
  const volumes = new TaskVolumes(deps);
  return {
    volumes,
    files: new TaskFiles(deps),
    kept: new KeptFolders({ ...deps, taskVolumes: volumes }),
  };
}
