import { copyFile } from "node:fs/promises";
import { join } from "node:path";
import { sleep } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import {
  managedFilesOf,
  managedSlotOf,
  managedVolumeNameOf,
} from "../../../../model/mounts/managed-paths.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import type { MountSpec } from "../../../../runtime/container-spec.ts";
import { inspectPath, statOf } from "../project-files/entry-files.ts";
import {
  type ManagedFilesDeps,
  replaceManagedFile,
  versionOf,
  type WithFiles,
} from "./managed-files.ts";
import { newLabelsOf } from "./managed-mounts.ts";

const saveEveryMs = 1_000;
const saveTimeoutMs = 60_000;

type Deps = ManagedFilesDeps & { readonly log: Logger };
type FilesOf = (task: Task, signal: AbortSignal) => WithFiles;

/**
 * Copies into volumes the writable project files that a container mounts from a tmpfs. New containers mount the volumes,
 * but the mounts of an adopted one cannot be changed, so its files are saved until it ends.
 */
export class TmpfsFiles {
  readonly #deps: Deps;
  readonly #filesOf: FilesOf;
  /** For each tmpfs mount: the file's project version, and its ctime at the last save. */
  readonly #saved = new WeakMap<MountSpec, { version: string; changedMs: number }>();

  constructor(deps: Deps, filesOf: FilesOf) {
    this.#deps = deps;
    this.#filesOf = filesOf;
  }

  /** Calls `save` for as long as the task runs with writable files in memory. Never rejects. */
  async keepSaving(task: Task, signal: AbortSignal): Promise<void> {
    const { runtime, clock } = this.#deps;
    if (this.#inMemory(task).length === 0) return;
    while (!signal.aborted && runtime.find(containerIdOf(task.id))?.state === "running") {
      await this.save(task, "debug");
      await sleep(clock, saveEveryMs, signal).catch(() => {});
    }
  }

  /** Never rejects. */
  async save(task: Task, level: "debug" | "warn" = "warn"): Promise<void> {
    if (this.#inMemory(task).length === 0) return;
    try {
      await this.#copy(task, this.#filesOf(task, AbortSignal.timeout(saveTimeoutMs)));
    } catch (error) {
      const fields = { taskId: task.id, err: errorMessage(error) };
      this.#deps.log[level](fields, "could not save what a task has written to a file");
    }
  }

  /** The mounts of writable files that a started container has only in memory. */
  #inMemory(task: Task): MountSpec[] {
    const paths = managedSlotOf(task) ? managedFilesOf(task.spec) : [];
    const id = containerIdOf(task.id);
    if (paths.length === 0 || !this.#deps.runtime.find(id)?.startedAtMs) return [];
    return this.#deps.runtime
      .spec(id)
      .mounts.filter(({ target, volume }) => !volume && paths.includes(target));
  }

  /** Copies the modified tmpfs files into their volumes. */
  async #copy(task: Task, withFiles: WithFiles): Promise<void> {
    const managedSlot = managedSlotOf(task);
    const { volumes, runtime } = this.#deps;
    const id = containerIdOf(task.id);
    for (const mount of this.#inMemory(task)) {
      const { source, target } = mount;
      const [stats, last] = [await statOf(source), this.#saved.get(mount)];
      if (!managedSlot || !stats?.isFile() || stats.ctimeMs === last?.changedMs) continue;
      const version = last?.version ?? (await withFiles(target, versionOf));
      const name = managedVolumeNameOf(managedSlot, target);
      const hasData = volumes.copies.activeCopy(name)?.isUntouched === false;
      // A version is the hash of the original file, so a different hash means that the task has modified the file.
      if (hasData || (await inspectPath(source))?.content !== version) {
        const { mountpoint } = await volumes.ensure(name, {
          labels: newLabelsOf(managedSlot, target),
        });
        await volumes.copies.change(name, async () => {
          if (volumes.users.runningWith(name).some((other) => other !== id)) return;
          await replaceManagedFile(join(mountpoint, version), (tempPath) =>
            copyFile(source, tempPath),
          );
          if (runtime.find(id)?.state !== "running") return;
          // Register as a user of the volume, so that a move to another node waits for the final save.
          volumes.users.hold(id, name);
          volumes.users.markStarted(id);
        });
      }
      this.#saved.set(mount, { version, changedMs: stats.ctimeMs });
    }
  }
}
