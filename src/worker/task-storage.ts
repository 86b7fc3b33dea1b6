import { KeptFolders } from "../platform/worker/kept/kept-folders.ts";
import type { NamingDeps } from "../platform/worker/kept/name-volume.ts";
import { TaskFiles, type TaskFilesDeps } from "../platform/worker/project-files/task-files.ts";
import type { ContainerTaskDeps } from "./executor/container-task.ts";
import { TaskVolumes, type TaskVolumesDeps } from "./volumes/task-volumes.ts";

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
