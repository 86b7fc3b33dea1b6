import { copyFile, readdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Owner } from "../../api/syntax/project-files/archive.ts";
import { publish } from "../../base/atomic-file.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { keeperOf, keptFilesOf, keptNameOf } from "../../model/kept/paths.ts";
import { containerIdOf } from "../../model/task-name.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import type { MountSpec } from "../../runtime/container-spec.ts";
import { createEntry, look, readFlags, statOf, withOpen } from "../project-files/entry-files.ts";
import type { Files } from "../project-files/lay-files.ts";
import type { PlannedVolume } from "../volumes/plan-mounts.ts";
import type { Volumes } from "../volumes/volumes.ts";
import { keptMount, newLabelsOf } from "./kept-mounts.ts";

export interface KeptFilesDeps {
  readonly volumes: Volumes;
  readonly runtime: Pick<ContainerRuntime, "find" | "spec">;
}

/** Lets `use` read what the project has for a path of the task. */
export type WithFiles = <T>(path: string, use: (files: Files) => Promise<T>) => Promise<T>;

/** Whether a prepared container has a file that would not be kept: one in memory, or one that was replaced since. */
export async function hasOutdatedFile(task: Task, mounts: readonly MountSpec[]): Promise<boolean> {
  for (const { target, source, volume } of mounts) {
    const stats = keptFilesOf(task.spec).includes(target) ? await statOf(source) : undefined;
    if (stats?.isFile() && (volume === undefined || stats.nlink === 0)) return true;
  }
  return false;
}

/**
 * Keeps the writable files of a project. The volume of a path has a file for each version of the project's, which is
 * named by that version's hash (decision 0128).
 */
export class KeptFiles {
  readonly #deps: KeptFilesDeps;
  /** By the mounts of files in memory: their version, and their time when they were last saved. */
  readonly #saved = new WeakMap<MountSpec, { version: string; changedMs: number }>();

  constructor(deps: KeptFilesDeps) {
    this.#deps = deps;
  }

  /** The mounts of the task's writable files. */
  async mountsOf(task: Task, withFiles: WithFiles): Promise<Mount[]> {
    const keeper = keeperOf(task);
    if (keeper === undefined) return [];
    const mounts: Mount[] = [];
    for (const path of keptFilesOf(task.spec)) {
      const subpath = await withFiles(path, versionOf);
      if (subpath !== "")
        mounts.push(keptMount(keeper, path, this.#deps.volumes.copies, { subpath, noCopy: true }));
    }
    return mounts;
  }

  /** Writes the project's file, unless the volume has this version. The caller has the volume's lock. */
  async furnish(mount: PlannedVolume, root: string, user: Owner, files: Files): Promise<void> {
    const place = join(root, mount.subpath);
    for await (const { entry, chunks } of files.read()) {
      const owner = entry.owner ?? user;
      if (!(await statOf(place))?.isFile())
        await put(place, (draft) => createEntry(draft, entry, chunks, owner, files.time));
      await withOpen(place, readFlags, async (file) => {
        // A program that starts as root may have given the file to another user, and may still run.
        if (owner.uid !== 0) await file.chown(owner.uid, owner.gid);
        await file.chmod(entry.mode & 0o7777);
      });
      break;
    }
    await this.#removeUnwritten(mount, root);
  }

  /** The mounts of writable files that a started container has only in memory, as those of 0.4.0 do. */
  inMemory(task: Task): MountSpec[] {
    const paths = keeperOf(task) ? keptFilesOf(task.spec) : [];
    const id = containerIdOf(task.id);
    if (paths.length === 0 || !this.#deps.runtime.find(id)?.startedAtMs) return [];
    return this.#deps.runtime
      .spec(id)
      .mounts.filter(({ target, volume }) => !volume && paths.includes(target));
  }

  /** Copies what the task has written to such files into their volumes. */
  async save(task: Task, withFiles: WithFiles): Promise<void> {
    const keeper = keeperOf(task);
    const { volumes, runtime } = this.#deps;
    const id = containerIdOf(task.id);
    for (const mount of this.inMemory(task)) {
      const { source, target } = mount;
      const [stats, last] = [await statOf(source), this.#saved.get(mount)];
      if (!keeper || !stats?.isFile() || stats.ctimeMs === last?.changedMs) continue;
      const version = last?.version ?? (await withFiles(target, versionOf));
      const name = keptNameOf(keeper, target);
      const hasData = volumes.copies.underName(name)?.isUntouched === false;
      if (hasData || (await look(source))?.content !== version) {
        const { mountpoint } = await volumes.ensure(name, { labels: newLabelsOf(keeper, target) });
        await volumes.copies.change(name, async () => {
          if (volumes.users.runningWith(name).some((other) => other !== id)) return;
          await put(join(mountpoint, version), (draft) => copyFile(source, draft));
          if (runtime.find(id)?.state !== "running") return;
          // So a move waits for the last copy.
          volumes.users.hold(id, name);
          volumes.users.markStarted(id);
        });
      }
      this.#saved.set(mount, { version, changedMs: stats.ctimeMs });
    }
  }

  async #removeUnwritten({ name, subpath }: PlannedVolume, root: string): Promise<void> {
    const { volumes, runtime } = this.#deps;
    const mounts = volumes.users
      .of(name)
      .filter(({ containerId, isActive }) => isActive && runtime.find(containerId))
      .flatMap(({ containerId }) => runtime.spec(containerId).mounts)
      .filter(({ volume }) => volume === name);
    const inUse = await Promise.all(mounts.map(async ({ source }) => (await statOf(source))?.ino));
    for (const version of await readdir(root)) {
      const place = join(root, version);
      if (version === subpath || inUse.includes((await statOf(place))?.ino)) continue;
      if ((await look(place))?.content === version) await rm(place);
    }
  }
}

// "" for a folder.
async function versionOf(files: Files): Promise<string> {
  for await (const { entry } of files.read())
    return entry.type === "file" && /^[0-9a-f]{64}$/.test(entry.content) ? entry.content : "";
  return "";
}

// The draft lies outside the volume, where no container can reach it.
async function put(place: string, write: (draft: string) => Promise<void>): Promise<void> {
  const draft = join(dirname(dirname(place)), "draft");
  await rm(draft, { force: true });
  await write(draft);
  await publish(draft, place);
}
