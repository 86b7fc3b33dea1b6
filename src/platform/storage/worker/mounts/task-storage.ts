import { usesProjectFiles } from "../../../../model/project-files.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import type { TaskStorage } from "../../../../worker/executor/task-storage.ts";
import type { PrepareMounts } from "../../../../worker/volumes/mount-preparer.ts";
import { hasOutdatedFile } from "../managed/managed-files.ts";
import { ManagedFolders } from "../managed/managed-folders.ts";
import type { NamingDeps } from "../managed/name-volume.ts";
import { ShutdownWrites, type ShutdownWritesDeps } from "../managed/shutdown-writes.ts";
import { type ClassifierDeps, withLocalImage } from "../managed/task-classifier.ts";
import { TmpfsFiles } from "../managed/tmpfs-files.ts";
import { TaskVolumes } from "../task-volumes.ts";
import { TaskFiles, type TaskFilesDeps } from "./task-files.ts";

const preparationsMax = 3;

/** Combines all storage of a task: its volumes, the folders persisted from earlier tasks, and its project files. */
export function createTaskStorage(
  deps: ShutdownWritesDeps & TaskFilesDeps & NamingDeps & ClassifierDeps,
): TaskStorage {
  const volumes = new TaskVolumes(deps);
  const files = new TaskFiles(deps);
  const folders = new ManagedFolders({ ...deps, taskVolumes: volumes });
  const shutdownWrites = new ShutdownWrites(deps);
  const tmpfsFiles = new TmpfsFiles(deps, (task, signal) => files.filesOf(task, signal));
  return {
    prepare(request, assigned, user, signal) {
      const task = withLocalImage(assigned, deps);
      const prepare = async (mountRequest: PrepareMounts) =>
        await volumes.prepare(
          await folders.prepare(task, mountRequest, user),
          task,
          signal,
          folders.pendingDestinations(task, mountRequest),
        );
      return usesProjectFiles(task.spec)
        ? files.prepare(task, user, request, signal, prepare)
        : prepare(request);
    },
    areOutdated: (task, mounts) =>
      hasOutdatedFile(
        task,
        mounts.filter(({ volume }) => volume !== undefined),
      ),
    async beforeStart(request, assigned, signal, prepareAgain) {
      const task = withLocalImage(assigned, deps);
      const haveFoldersChanged = await folders.beforeStart(task, request, signal);
      if (haveFoldersChanged) await prepareAgain();
      for (let round = 1; ; round += 1) {
        await volumes.beforeStart(
          { ...request, mounts: folders.mountsOf(task, request) },
          task,
          signal,
        );
        // The previous task has only now stopped writing, which may change the file version to mount.
        const haveFilesChanged = await files.beforeStart(task, signal);
        if (!haveFilesChanged || round === preparationsMax) break;
        await prepareAgain();
      }
    },
    whileRunning(task, signal) {
      void tmpfsFiles.keepSaving(task, signal);
      void files.syncWhenCurrent(task, signal);
    },
    conflictsOf: (id) => files.conflictsOf(id),
    mayRestart: (task, mounts) => volumes.mayRestart(task, mounts),
    async beforeRestart(task) {
      deps.volumes.users.markStarted(containerIdOf(task.id));
      await tmpfsFiles.save(task);
    },
    beforeStop: (task) => shutdownWrites.beforeStop(withLocalImage(task, deps)),
    abandon: (id) => deps.volumes.abandon(id),
    async release(id, ended) {
      if (ended) await tmpfsFiles.save(ended);
      await volumes.release(id);
      files.sweep();
    },
    async afterEnd(task) {
      await shutdownWrites.afterEnd(withLocalImage(task, deps));
      await files.restoreForRemainingTasks(task);
    },
  };
}
