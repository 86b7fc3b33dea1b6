import { asideLabel } from "../../../../api/syntax/managed-volume.ts";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import type { Clock } from "../../../../base/clock.ts";
import { runCommand } from "../../../../base/command.ts";
import { syncFileSystemOf } from "../../../../base/kernel/sync-file-system.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { stackOfTask } from "../../../../model/volumes/foreign-task.ts";
import type { Volumes } from "../../../../worker/volumes/volumes.ts";
import { inRoot, makeParents } from "./entry-files.ts";

const timeoutMs = 24 * 3_600_000;

/** Saves a copy of a file or folder that is about to be overwritten. `path` is its relative path in the saved copy. */
export type SetAside = (hostPath: string, path: string) => Promise<void>;

/**
 * Returns a function that saves into a new volume of the task's stack, which users can manage like any other. `origin`
 * is the volume or host path that the files come from. The new volume has a name like
 * "app_data.aside-20260102T030405Z".
 */
export function createSetAside(
  { volumes, clock }: { readonly volumes: Volumes; readonly clock: Clock },
  task: Task,
  origin: string,
  moreLabels: Readonly<Record<string, string>> = {},
): SetAside {
  const time = new Date(clock.now()).toISOString().replace(/[-:]|\.\d+/g, "");
  const baseName = origin.replace(/^\//, `${stackOfTask(task)}_`).replace(/[^\w.-]/g, "-");
  const labels = { ...moreLabels, [stackLabel]: stackOfTask(task), [asideLabel]: origin };
  return async (hostPath, path) => {
    // Truncate, so that the name and its suffix fit into a file name.
    const { mountpoint } = await volumes.ensure(`${baseName.slice(0, 200)}.aside-${time}`, {
      labels,
    });
    await makeParents(mountpoint, path);
    await inRoot(mountpoint, path, async (target) => {
      // In the child process, /proc/self would refer to `cp` instead of the daemon.
      const paths = [hostPath, target].map((fdPath) =>
        fdPath.replace(/^\/proc\/self/, `/proc/${process.pid}`),
      );
      await runCommand("cp", ["-aT", "--reflink=auto", "--backup=numbered", "--", ...paths], {
        timeoutMs,
      });
    });
    await syncFileSystemOf(mountpoint);
  };
}
