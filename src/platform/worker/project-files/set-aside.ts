import { asideLabel } from "../../../api/syntax/managed-volume.ts";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { Clock } from "../../../base/clock.ts";
import { runCommand } from "../../../base/command.ts";
import { syncFileSystemOf } from "../../../base/kernel/sync-file-system.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { stackOfTask } from "../../../model/volumes/foreign-task.ts";
import type { Volumes } from "../../../worker/volumes/volumes.ts";
import { inRoot, makeParents } from "./entry-files.ts";

const timeoutMs = 24 * 3_600_000;

/** Saves a file or folder that is about to be replaced. `path` is the one to which it would return. */
export type SetAside = (place: string, path: string) => Promise<void>;

/** Saves into a new volume of the task's stack, which users list, copy and remove like any other. */
export function asideFor(
  { volumes, clock }: { readonly volumes: Volumes; readonly clock: Clock },
  task: Task,
  origin: string,
): SetAside {
  const time = new Date(clock.now()).toISOString().replace(/[-:]|\.\d+/g, "");
  const word = origin.replace(/^\//, `${stackOfTask(task)}_`).replace(/[^\w.-]/g, "-");
  const labels = { [stackLabel]: stackOfTask(task), [asideLabel]: origin };
  return async (place, path) => {
    const { mountpoint } = await volumes.ensure(`${word.slice(0, 200)}.aside-${time}`, { labels });
    await makeParents(mountpoint, path);
    await inRoot(mountpoint, path, async (target) => {
      const paths = [place, target].map((one) =>
        one.replace(/^\/proc\/self/, `/proc/${process.pid}`),
      );
      await runCommand("cp", ["-aT", "--reflink=auto", "--backup=numbered", "--", ...paths], {
        timeoutMs,
      });
    });
    await syncFileSystemOf(mountpoint);
  };
}
