import { join, posix } from "node:path";
import { adoptedWriters } from "../../../../api/syntax/adopted-label.ts";
import type { Owner } from "../../../../api/syntax/project-files/archive.ts";
import {
  accessOf,
  type FilesTarget,
  filesTargetOf,
  folderLabelsIn,
  overwrites,
  preserves,
} from "../../../../api/syntax/project-files/marks.ts";
import { must } from "../../../../base/assert.ts";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { defined } from "../../../../base/defined.ts";
import { ClusterError, errorMessage, isClusterError } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { SecretReference } from "../../../../gen/skep/SecretReference.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { usedPrivilegeKeys } from "../../../../model/containers/privileges/task-privileges.ts";
import { projectPathsOf, usesProjectFiles } from "../../../../model/project-files.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import { resolveUser } from "../../../../runtime/container/create-container.ts";
import type { ContainerRuntime } from "../../../../runtime/container-runtime.ts";
import type { MountSpec } from "../../../../runtime/container-spec.ts";
import { hostOwner } from "../../../../runtime/userns/id-map.ts";
import type { AssignmentSet } from "../../../../worker/agent/assignment-set.ts";
import { notAvailable } from "../../../../worker/executor/plan-files.ts";
import { withImage } from "../../../../worker/volumes/fill-volume.ts";
import type { PrepareMounts } from "../../../../worker/volumes/mount-preparer.ts";
import { type PlannedVolume, planMounts } from "../../../../worker/volumes/plan-mounts.ts";
import type { Volumes } from "../../../../worker/volumes/volumes.ts";
import { hasOutdatedFile, ManagedFiles, type WithFiles } from "../managed/managed-files.ts";
import { DiskFolders } from "../project-files/disk-folders.ts";
import { FileMounts } from "../project-files/file-mounts.ts";
import { readLedger } from "../project-files/ledger.ts";
import { type OpenFilesDeps, openFiles } from "../project-files/open-files.ts";
import { ownerFromEnv } from "../project-files/owner-from-env.ts";
import { createSetAside } from "../project-files/set-aside.ts";
import { allowSqliteJournal } from "../project-files/sqlite-file.ts";
import {
  ensureSubpath,
  importFiles,
  type ProjectFiles,
  syncProjectFiles,
  type VolumeSubpath,
} from "../project-files/sync-files.ts";
import type { NeighbourTask } from "../task-volumes.ts";

const rootUser: Owner = { uid: 0, gid: 0 };
/** How long a task's exit may be delayed by restoring the files of the remaining tasks. */
const restoreTimeoutMs = 60_000;
/** How often a running task looks whether its files have become the current ones again. */
const currentPollMs = 500;
/** The most conflicting paths that a task's status lists. */
const conflictsMax = 5;

type Reference = SecretReference & FilesTarget;

export interface TaskFilesDeps extends OpenFilesDeps {
  /** Large files are unpacked under this folder. */
  readonly stateDir: string;
  readonly volumes: Volumes;
  readonly runtime: Pick<ContainerRuntime, "remap" | "find" | "spec" | "freeMemory">;
  readonly assignments: () => AssignmentSet;
  readonly tasks: () => readonly NeighbourTask[];
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Provides tasks with the files of their Compose project, which are shipped as secrets. Depending on a reference's
 * `use`, they are bind-mounted, synced into a volume on each deploy ("lay"), or copied into it once ("import").
 */
export class TaskFiles {
  readonly #deps: TaskFilesDeps;
  readonly #disk: DiskFolders;
  readonly #unpacked: FileMounts;
  readonly #managed: ManagedFiles;
  /** Comma-separated conflicting paths, by the id of a started container. */
  readonly #conflicts = new Map<string, string>();

  constructor(deps: TaskFilesDeps) {
    this.#deps = deps;
    this.#managed = new ManagedFiles(deps);
    this.#disk = new DiskFolders(
      join(deps.stateDir, "project-files"),
      deps.volumes.mountFolderOf(""),
    );
    this.#unpacked = new FileMounts(this.#disk, () => deps.runtime.freeMemory());
    this.sweep();
  }

  /** Starts a background cleanup of the unpacked files of containers whose volumes have been released. */
  sweep(): void {
    for (const id of this.#conflicts.keys())
      if (!this.#deps.runtime.find(id)) this.#conflicts.delete(id);
    this.#disk.sweep().catch((error: unknown) => {
      this.#deps.log.warn({ err: errorMessage(error) }, "could not remove the files of a task");
    });
  }

  /** Calls `prepare` to create the mounts of a container that runs as `userName`, and adds the project's files. */
  async prepare(
    task: Task,
    userName: string,
    request: PrepareMounts,
    signal: AbortSignal,
    prepare: (request: PrepareMounts) => Promise<MountSpec[]>,
  ): Promise<MountSpec[]> {
    const user = await this.#ownerFor(task, userName, request.layerPaths);
    const covered = projectPathsOf(task.spec);
    const withFiles = this.filesOf(task, signal);
    const managedMounts = (await this.#managed.filesOf(task, withFiles)).map(({ mount }) => mount);
    const managedPaths = managedMounts.map(({ target }) => target);
    // The host paths of SQLite files, by mount target. They are symlinked, so that their journals land in the volume.
    const databases = new Map<string, string | undefined>();
    const prepared = await prepare({
      ...request,
      mounts: [...request.mounts, ...managedMounts],
      imageVolumes: request.imageVolumes.filter(
        (path) => !covered.includes(posix.resolve("/", path)),
      ),
      seed: async (mount, root) => {
        const { target, subpath } = mount;
        const isManaged = managedPaths.includes(target);
        await (isManaged
          ? withFiles(target, (files) => this.#managed.populate(task, mount, root, user, files))
          : this.#populateVolume(task, user, mount, root, signal));
        if (isManaged || isOnlyFile(mount))
          databases.set(target, await allowSqliteJournal(root, subpath, target));
      },
    });
    const mounts = prepared.map((spec) => ({
      ...spec,
      ...defined({ linkTo: databases.get(spec.target) }),
    }));
    return [...mounts, ...(await this.#mountUnpackedFiles(task, user, managedPaths, signal))];
  }

  filesOf(task: Task, signal: AbortSignal): WithFiles {
    return (path, use) => {
      const reference = referencesOf(task).find((candidate) => candidate.path === path);
      return this.#withFiles(must(reference, "the files of a path"), signal, use);
    };
  }

  /** The owner for the task's files: the container's user, or if that is root, the user in variables such as PUID. */
  async #ownerFor(task: Task, user: string, layerPaths: readonly string[]): Promise<Owner> {
    let owner = rootUser;
    const envOwner = ownerFromEnv(task.spec?.container?.env ?? []);
    if (user === "") return envOwner ?? owner;
    await withImage(layerPaths, join(this.#folderOf(task), "image"), async (root) => {
      owner = resolveUser(root, user, []);
    });
    return owner.uid === 0 && envOwner ? envOwner : owner;
  }

  /** Unpacks and mounts the files that do not go into a volume. They are unmounted with the container's volumes. */
  async #mountUnpackedFiles(
    task: Task,
    user: Owner,
    managedPaths: readonly string[],
    signal: AbortSignal,
  ): Promise<MountSpec[]> {
    // Before Linux 6.3 a tmpfs has no idmapped mounts. A privileged container is not remapped.
    const isPrivileged = usedPrivilegeKeys(task.spec?.container).includes("privileged");
    const maps = isPrivileged ? undefined : this.#deps.runtime.remap?.maps;
    const ownerOf = (owner = user) => (maps ? hostOwner(maps, owner) : owner);
    const mounts: MountSpec[] = [];
    for (const reference of referencesOf(task).filter((candidate) => !isForVolume(candidate))) {
      if (managedPaths.includes(reference.path)) continue;
      const readOnly = reference.use === "files";
      const source = await this.#withFiles(reference, signal, (files) =>
        this.#unpacked.mount(this.#folderOf(task), files, ownerOf, readOnly),
      );
      mounts.push({ type: "bind", source, target: reference.path, readOnly, options: [] });
    }
    return mounts;
  }

  /** Populates a volume that replaces a bind-mounted project folder. The caller must hold the volume's lock. */
  async #populateVolume(
    task: Task,
    user: Owner,
    mount: PlannedVolume,
    root: string,
    signal: AbortSignal,
  ): Promise<void> {
    const folderLabels = folderLabelsIn(mount.labels);
    if (folderLabels.folder === undefined) return;
    const location = locationOf(mount, root, mount.readOnly ? rootUser : user);
    const isAdopted =
      adoptedWriters(this.#deps.volumes.copies.activeCopy(mount.name)?.labels) !== undefined;
    const isFirstSync = !(await readLedger(root)).versions.has(location.subpath);
    // Do not change files under running tasks yet. That happens in `beforeStart`.
    if (isFirstSync || this.#deps.volumes.users.runningWith(mount.name).length === 0)
      await this.#syncIntoVolume(task, mount, { ...location, isAdopted }, signal);
    const access = accessOf(folderLabels.access);
    await ensureSubpath(
      { ...location, user: access?.owner ?? location.user },
      folderLabels.isFile,
      access?.mode,
    );
  }

  /** Syncs the task's files into its volumes. Returns whether the prepared container must be recreated to see them. */
  async beforeStart(task: Task, signal: AbortSignal): Promise<boolean> {
    if (!usesProjectFiles(task.spec)) return false;
    const id = containerIdOf(task.id);
    const { mounts } = this.#deps.runtime.spec(id);
    const conflicts: string[][] = [];
    for (const mount of syncedMounts(task))
      await this.#withLockedVolume(mount, async (location) => {
        conflicts.push(await this.#syncIntoVolume(task, mount, location, signal));
      });
    const managedFiles = await this.#managed.filesOf(task, this.filesOf(task, signal));
    for (const file of managedFiles) {
      const { mount, isConflict } = file;
      const prepared = mounts.find(({ target }) => target === mount.target);
      const isCurrent = await this.#managed.commitVersion(task, file, prepared);
      if (!isCurrent) return true;
      if (isConflict) conflicts.push([mount.target]);
    }
    const open = conflicts.flat().filter((path) => !preserves(task.spec?.container?.labels, path));
    this.#conflicts.set(id, open.slice(0, conflictsMax).join());
    return await hasOutdatedFile(task, mounts);
  }

  /** The comma-separated paths that both the project and a task have changed, for the container's status. */
  conflictsOf(containerId: string): string | undefined {
    return this.#conflicts.get(containerId) || undefined;
  }

  /**
   * After a task exits, restores the file versions of the tasks that still use its volumes. This matters when a deploy
   * fails and the old tasks keep running. Never rejects.
   */
  async restoreForRemainingTasks(ended: Task): Promise<void> {
    try {
      for (const { name } of syncedMounts(ended)) {
        for (const { task, mount } of this.#newestUsersOf(name))
          await this.#withLockedVolume(mount, async (location) => {
            await this.#syncIntoVolume(
              task,
              mount,
              location,
              AbortSignal.timeout(restoreTimeoutMs),
            );
          });
      }
    } catch (error) {
      const fields = { taskId: ended.id, err: errorMessage(error) };
      this.#deps.log.warn(fields, "a volume keeps the files of a task that has ended");
    }
  }

  /**
   * Syncs a running task's files when they become the project's current ones again, as at the end of an undo. Until
   * then, they do not replace the newer files of another service. Never rejects.
   */
  async syncWhenCurrent(task: Task, signal: AbortSignal): Promise<void> {
    const { runtime, clock } = this.#deps;
    const mounts = syncedMounts(task);
    const supersededMounts = () =>
      mounts.filter((mount) => this.#isSuperseded(referenceAt(task, mount)));
    const isRunning = () => runtime.find(containerIdOf(task.id))?.state === "running";
    let before = supersededMounts();
    while (mounts.length > 0 && !signal.aborted && isRunning()) {
      const now = supersededMounts();
      if (before.some((mount) => !now.includes(mount))) await this.restoreForRemainingTasks(task);
      before = now;
      await sleep(clock, currentPollMs, signal).catch(() => {});
    }
  }

  #isSuperseded(reference: Reference | undefined): boolean {
    return Boolean(this.#deps.assignments().secret.get(reference?.secretId ?? "")?.superseded);
  }

  // For each mounted subpath, the last started running task, preferably one with current files. Sorted by start time.
  #newestUsersOf(name: string): { task: Task; mount: PlannedVolume }[] {
    const { volumes, runtime, tasks } = this.#deps;
    const running = volumes.users.runningWith(name);
    const startOf = ({ id }: Task) =>
      runtime.find(containerIdOf(id))?.startedAtMs || Number.MAX_VALUE;
    const users = tasks()
      .filter(({ task, isStopping }) => !isStopping && running.includes(containerIdOf(task.id)))
      .map(({ task }) => task)
      .sort((a, b) => startOf(a) - startOf(b))
      .flatMap((task) =>
        syncedMounts(task).flatMap((mount) => (mount.name === name ? { task, mount } : [])),
      );
    const current = users.filter(
      ({ task, mount }) => !this.#isSuperseded(referenceAt(task, mount)),
    );
    const newestAt = (subpath: string) =>
      [...users, ...current].findLast(({ mount }) => mount.subpath === subpath);
    return users.filter((user) => user === newestAt(user.mount.subpath));
  }

  /** Skips `work` if the volume is missing, or is sealed for a move to another node. */
  async #withLockedVolume(
    mount: PlannedVolume,
    work: (location: VolumeSubpath) => Promise<void>,
  ): Promise<void> {
    const { volumes } = this.#deps;
    await volumes.copies.change(mount.name, async () => {
      const volume = await volumes.find(mount.name);
      if (volume === undefined || volumes.copies.activeCopy(mount.name)?.isSealed) return;
      await work(locationOf(mount, volume.mountpoint, rootUser));
    });
  }

  // Returns the conflicts: the container paths at which the project's changes were not applied.
  async #syncIntoVolume(
    task: Task,
    mount: PlannedVolume,
    location: VolumeSubpath,
    signal: AbortSignal,
  ): Promise<string[]> {
    const reference = referenceAt(task, mount);
    if (reference === undefined) return [];
    const inContainer = (path: string) => posix.join(mount.target, path);
    return await this.#withFiles(reference, signal, async (files) => {
      if (reference.use === "import") return await importFiles(location, files).then(() => []);
      const shouldOverwrite = (path: string) =>
        overwrites(task.spec?.container?.labels, inContainer(path));
      const setAside = createSetAside(this.#deps, task, mount.name);
      const source = {
        service: task.serviceAnnotations?.name ?? "",
        isSuperseded: this.#isSuperseded(reference),
      };
      const policy = { shouldOverwrite, setAside };
      return (await syncProjectFiles(location, files, policy, source)).map(inContainer);
    });
  }

  async #withFiles<T>(
    { secretId, secretName, path }: Reference,
    signal: AbortSignal,
    use: (files: ProjectFiles) => Promise<T>,
  ): Promise<T> {
    const { secret: secrets, isComplete } = this.#deps.assignments();
    const secret = secrets.get(secretId);
    if (secret === undefined) throw notAvailable("secret", secretName, isComplete);
    try {
      return await use(openFiles(secret, this.#deps, signal));
    } catch (cause) {
      signal.throwIfAborted();
      const message = `the project's files for ${path}: ${errorMessage(cause)}`;
      throw new ClusterError(isClusterError(cause) ? cause.code : "INTERNAL", message, { cause });
    }
  }

  #folderOf({ id }: Task): string {
    return this.#deps.volumes.mountFolderOf(containerIdOf(id));
  }
}

function referencesOf({ spec }: Task): Reference[] {
  return (spec?.container?.secrets ?? []).flatMap((reference) => {
    const target = filesTargetOf(reference.file?.name);
    return target === undefined ? [] : { ...reference, ...target };
  });
}

// Whether the volume holds just the mounted file, rather than a folder that contains it.
function isOnlyFile({ labels }: PlannedVolume): boolean {
  const { isFile, folder, source } = folderLabelsIn(labels);
  return isFile && folder === source;
}

function isForVolume({ use }: Reference): boolean {
  return use === "lay" || use === "import";
}

function referenceAt(task: Task, { target }: PlannedVolume): Reference | undefined {
  return referencesOf(task).find(
    (reference) => isForVolume(reference) && reference.path === target,
  );
}

function syncedMounts(task: Task): PlannedVolume[] {
  const mounts = (task.spec?.container?.mounts ?? []).filter(
    ({ volume }) => folderLabelsIn(volume?.labels).folder,
  );
  return planMounts({ containerId: "", mounts, imageVolumes: [] }).flatMap((mount) =>
    mount.kind === "volume" && referenceAt(task, mount)?.use === "lay" ? mount : [],
  );
}

function locationOf({ subpath }: PlannedVolume, root: string, user: Owner): VolumeSubpath {
  return { root, subpath: posix.resolve("/", subpath).slice(1), user };
}
