import { rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { managedLabel } from "../../../../api/syntax/managed-volume.ts";
import type { Owner } from "../../../../api/syntax/project-files/archive.ts";
import { divergedLabel, overwrites } from "../../../../api/syntax/project-files/marks.ts";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { syncAndRename } from "../../../../base/atomic-file.ts";
import type { Clock } from "../../../../base/clock.ts";
import { ClusterError } from "../../../../base/errors.ts";
import type { Mount } from "../../../../gen/skep/Mount.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { fileVolumesOf } from "../../../../model/mounts/file-volumes.ts";
import { managedFilesOf } from "../../../../model/mounts/managed-paths.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import type { ContainerRuntime } from "../../../../runtime/container-runtime.ts";
import type { MountSpec } from "../../../../runtime/container-spec.ts";
import type { Copy } from "../../../../worker/volumes/copies/copy.ts";
import { seedFiles } from "../../../../worker/volumes/copies/untouched.ts";
import type { PlannedVolume } from "../../../../worker/volumes/plan-mounts.ts";
import type { Volumes } from "../../../../worker/volumes/volumes.ts";
import { createEntry, readFlags, statOf, withOpen } from "../project-files/entry-files.ts";
import { createSetAside } from "../project-files/set-aside.ts";
import type { ProjectFiles } from "../project-files/sync-files.ts";
import type { NeighbourTask } from "../task-volumes.ts";
import { fileAccess } from "./file-access.ts";
import type { FileVersion } from "./file-versions.ts";
import {
  chooseVersion,
  dropOtherVersions,
  isBehind,
  readVersions,
  releaseName,
  setBase,
} from "./file-versions.ts";
import { volumeMount } from "./managed-mounts.ts";

export interface ManagedFilesDeps {
  readonly volumes: Volumes;
  readonly runtime: Pick<ContainerRuntime, "find" | "spec">;
  readonly tasks: () => readonly NeighbourTask[];
  readonly clock: Clock;
}

/** Calls `use` with the project files that belong at a path in the task's container. */
export type WithFiles = <T>(path: string, use: (files: ProjectFiles) => Promise<T>) => Promise<T>;

/** Whether a prepared container mounts a file whose writes would be lost: it is in memory, or was since unlinked. */
export async function hasOutdatedFile(task: Task, mounts: readonly MountSpec[]): Promise<boolean> {
  for (const { target, source, isManaged } of mounts) {
    if (!isManaged && !managedFilesOf(task.spec).includes(target)) continue;
    const stats = await statOf(source);
    if (!stats?.isFile()) continue;
    const isInMemory = !isManaged;
    if (isInMemory || stats.nlink === 0) return true;
  }
  return false;
}

/** The mount of a writable file. */
export interface ManagedFile {
  readonly mount: Mount;
  readonly projectVersion: string;
  /** Whether a task has modified the file and the project's version has changed too. */
  readonly isConflict: boolean;
}

/** Persists writable project files in volumes. Each version is named by its original hash (decision 0096). */
export class ManagedFiles {
  readonly #deps: ManagedFilesDeps;

  constructor(deps: ManagedFilesDeps) {
    this.#deps = deps;
  }

  /** The mounts of the task's files that it, or a task that shares them, may write. */
  async filesOf(task: Task, withFiles: WithFiles): Promise<ManagedFile[]> {
    const { copies } = this.#deps.volumes;
    const files: ManagedFile[] = [];
    for (const { path, stack, name, isReadOnly } of fileVolumesOf(task)) {
      const projectVersion = await withFiles(path, versionOf);
      const isFolder = projectVersion === "";
      if (isFolder) continue;
      const copy = copies.activeCopy(name);
      if ((copy?.labels[stackLabel] ?? stack) !== stack) {
        const message = `volume ${name}, which would keep ${path}, belongs to another stack; rename the service or the file`;
        throw new ClusterError("ALREADY_EXISTS", message);
      }
      const found = copy ? await this.#versionsIn(copy) : [];
      const overwritten = overwrites(task.spec?.container?.labels, path)
        ? found.filter((one) => isBehind(one, projectVersion))
        : [];
      if (overwritten.some((one) => one.name === projectVersion))
        await this.#releaseName(name, projectVersion);
      const versions = found.filter((one) => !overwritten.includes(one));
      const subpath = chooseVersion(versions, projectVersion);
      const labels = { [stackLabel]: stack, [managedLabel]: path };
      const mount = volumeMount(name, path, { subpath, noCopy: true, labels });
      files.push({
        mount: { ...mount, readOnly: isReadOnly },
        projectVersion,
        isConflict: versions.some((one) => one.name === subpath && isBehind(one, projectVersion)),
      });
    }
    return files;
  }

  /** Before a task starts: if `prepared` mounts the chosen version, removes all other versions and returns true. */
  async commitVersion(
    task: Task,
    { mount, projectVersion, isConflict }: ManagedFile,
    prepared: MountSpec | undefined,
  ): Promise<boolean> {
    const { source: name, target, volume } = mount;
    const { copies } = this.#deps.volumes;
    return await copies.change(name, async () => {
      const copy = copies.activeCopy(name);
      const chosen = volume?.subpath ?? "";
      if (!copy || !prepared) return false;
      const chosenStats = await statOf(join(copy.dataPath, chosen));
      if (!chosenStats || chosenStats.ino !== (await statOf(prepared.source))?.ino) return false;
      const versions = await this.#versionsIn(copy);
      if (!isConflict) await setBase(copy.dataPath, chosen, projectVersion);
      // Otherwise an old and a new task have each written to their own version, which the leader reports.
      const isAsked = overwrites(task.spec?.container?.labels, target);
      const labels = isAsked ? {} : { [divergedLabel]: target };
      const setAside = createSetAside(this.#deps, task, name, labels);
      await seedFiles(copy.dataPath, () =>
        dropOtherVersions(copy.dataPath, versions, chosen, setAside),
      );
      return true;
    });
  }

  /** Writes the project file into the volume unless this version exists. The caller must hold the volume's lock. */
  async populate(
    task: Task,
    mount: PlannedVolume,
    root: string,
    user: Owner,
    files: ProjectFiles,
  ): Promise<void> {
    const path = join(root, mount.subpath);
    for await (const { entry, chunks } of files.read()) {
      const owner = entry.owner ?? user;
      if (!(await statOf(path))?.isFile())
        await replaceManagedFile(path, (tempPath) =>
          createEntry(tempPath, entry, chunks, owner, files.time),
        );
      await withOpen(path, readFlags, async (file) => {
        const isShared = this.#isUsedByOtherService(task, mount.name);
        const access = fileAccess(await file.stat(), { ...owner, mode: entry.mode }, isShared);
        await file.chown(access.uid, access.gid);
        await file.chmod(access.mode & 0o7777);
      });
      break; // The first entry is the file itself.
    }
  }

  async #releaseName(volume: string, projectVersion: string): Promise<void> {
    const { copies } = this.#deps.volumes;
    await copies.change(volume, async () => {
      const copy = copies.activeCopy(volume);
      if (!copy || copy.isSealed) return;
      const version = (await this.#versionsIn(copy)).find(({ name }) => name === projectVersion);
      if (version) await releaseName(copy.dataPath, version);
    });
  }

  #isUsedByOtherService({ serviceId }: Task, volume: string): boolean {
    const { volumes, tasks } = this.#deps;
    const containerIds = volumes.users.of(volume).map(({ containerId }) => containerId);
    return tasks().some(
      ({ task }) => task.serviceId !== serviceId && containerIds.includes(containerIdOf(task.id)),
    );
  }

  async #versionsIn({ name, dataPath }: Copy): Promise<FileVersion[]> {
    const { volumes, runtime } = this.#deps;
    const mounts = volumes.users
      .runningWith(name)
      .flatMap((id) => (runtime.find(id)?.state === "running" ? runtime.spec(id).mounts : []))
      .filter(({ volume }) => volume === name);
    return await readVersions(
      dataPath,
      await Promise.all(mounts.map(async ({ source }) => (await statOf(source))?.ino)),
    );
  }
}

/** The hash of a file of the project; "" for a folder. */
export async function versionOf(files: ProjectFiles): Promise<string> {
  for await (const { entry } of files.read())
    return entry.type === "file" && /^[0-9a-f]{64}$/.test(entry.content) ? entry.content : "";
  return "";
}

/** Replaces a file atomically. The temporary file is outside the volume's data, where no container can reach it. */
export async function replaceManagedFile(
  path: string,
  write: (tempPath: string) => Promise<void>,
): Promise<void> {
  const tempPath = join(dirname(dirname(path)), "draft");
  await rm(tempPath, { force: true });
  await write(tempPath);
  await syncAndRename(tempPath, path);
}
