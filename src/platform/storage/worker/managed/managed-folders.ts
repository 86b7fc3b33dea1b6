import { stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { managedPathIn } from "../../../../api/syntax/managed-volume.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import type { Mount } from "../../../../gen/skep/Mount.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { mountPointsOf, pathsInside } from "../../../../model/managed/mount-points.ts";
import {
  anonymousFoldersOf,
  hasComposeSemantics,
  type ManagedSlot,
  managedFilesOf,
  managedFoldersOf,
  managedSlotOf,
  managedVolumeNameOf,
  mayHaveManagedVolumes,
  namesManagedVolume,
  targetOf,
} from "../../../../model/mounts/managed-paths.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import type { MountSpec } from "../../../../runtime/container-spec.ts";
import type { PrepareMounts } from "../../../../worker/volumes/mount-preparer.ts";
import { openSubpath } from "../../../../worker/volumes/subpath.ts";
import { anonymousVolumeName } from "../../../../worker/volumes/volume.ts";
import { makeParents } from "../project-files/entry-files.ts";
import { createSetAside } from "../project-files/set-aside.ts";
import type { NeighbourTask, TaskVolumes, TaskVolumesDeps } from "../task-volumes.ts";
import { copyIntoMount, isCopied, markCopied, markCopyOutdated } from "./copy-into-mount.ts";
import { giveToUser } from "./give-to-user.ts";
import {
  type CopySource,
  copySourcesOf,
  volumeMount,
  withManagedMounts,
  withNoCopy,
} from "./managed-mounts.ts";
import { type NamingDeps, renameToManagedVolume } from "./name-volume.ts";

export interface ManagedFoldersDeps extends NamingDeps, TaskVolumesDeps {
  readonly taskVolumes: Pick<TaskVolumes, "beforeStart">;
}

/**
 * Persists container folders across tasks in managed volumes, which Skep creates automatically for each
 * replica. The `request` passed to each method contains the mounts from the task's spec.
 */
export class ManagedFolders {
  readonly #deps: ManagedFoldersDeps;

  constructor(deps: ManagedFoldersDeps) {
    this.#deps = deps;
  }

  /** The request with a named volume for each managed folder. The container runs as `user`. */
  async prepare(task: Task, request: PrepareMounts, user: string): Promise<PrepareMounts> {
    const managedSlot = managedSlotOf(task);
    if (managedSlot !== undefined) await this.#adoptAnonymousVolumes(task, managedSlot);
    const mounts = withManagedMounts(task, request, this.#deps.volumes.copies);
    const viewFolder = join(this.#deps.volumes.mountFolderOf(request.containerId), "image");
    const seed: PrepareMounts["seed"] = async (mount, folder) => {
      await request.seed?.(mount, folder);
      const isAdded =
        managedPathIn(mount.labels) !== undefined && !request.imageVolumes.includes(mount.target);
      if (isAdded && task.spec?.database?.image?.persistentPaths.includes(mount.target))
        await giveToUser(folder, user, { layerPaths: request.layerPaths, viewFolder });
    };
    return { ...request, mounts, seed, mountPoints: mountPointsOf(task.spec, request.mounts) };
  }

  /** The task's new volumes that must stay empty, because the data of a still running task may be copied into them. */
  pendingDestinations(task: Task, { mounts }: PrepareMounts): string[] {
    const { copies, users } = this.#deps.volumes;
    return copySourcesOf(task, mounts, copies).flatMap(({ from, mount }) =>
      users.runningWith(from.name).length > 0 ? mount.source : [],
    );
  }

  /**
   * Copies managed volumes into newly added mounts. Returns whether the container must be recreated to see the data.
   */
  async beforeStart(task: Task, request: PrepareMounts, signal: AbortSignal): Promise<boolean> {
    const managedSlot = managedSlotOf(task);
    if (!mayHaveManagedVolumes(task.spec)) return false;
    const { volumes, runtime } = this.#deps;
    if (managedSlot !== undefined) await this.#adoptAnonymousVolumes(task, managedSlot);
    const actual = runtime.spec(request.containerId).mounts;
    const preparedFor = (mount: Mount) => actual.find(({ target }) => target === targetOf(mount));
    let isOutdated = false;
    for (const source of copySourcesOf(task, request.mounts, volumes.copies)) {
      const prepared = preparedFor(source.mount);
      if (prepared && (await this.#copyIntoMount(task, request, source, prepared, signal)))
        isOutdated = true;
    }
    for (const mount of this.mountsOf(task, request)) {
      if (mount.type !== "VOLUME" || !mount.source) continue;
      const mountedVolume = preparedFor(mount)?.volume;
      if (mountedVolume !== undefined && mountedVolume !== mount.source) isOutdated = true;
      const copy = volumes.copies.activeCopy(mount.source);
      if (copy && managedSlot && namesManagedVolume(managedSlot, mount))
        await markCopyOutdated(copy.dataPath);
    }
    return isOutdated;
  }

  /** The mounts that a prepared container should have, including its managed files. */
  mountsOf(task: Task, { containerId, mounts }: PrepareMounts): Mount[] {
    const { volumes, runtime } = this.#deps;
    const actual = runtime.spec(containerId).mounts.filter(({ volume }) => volume !== undefined);
    const imageVolumes = actual.map(({ target }) => target);
    const files = actual.filter(({ target }) => managedFilesOf(task.spec).includes(target));
    return [
      ...withManagedMounts(task, { mounts, imageVolumes }, volumes.copies),
      ...files.map(({ volume = "", target }) => volumeMount(volume, target, { noCopy: true })),
    ];
  }

  // If the slot's last container had Swarm semantics, its anonymous volumes are renamed to managed ones.
  async #adoptAnonymousVolumes(successor: Task, managedSlot: ManagedSlot): Promise<void> {
    const { serviceId, slot } = successor;
    const { runtime, tasks, volumes } = this.#deps;
    const startedTasks = tasks()
      .filter(({ task }) => task.serviceId === serviceId && task.slot === slot)
      .flatMap(({ task }) => {
        const info = runtime.find(containerIdOf(task.id));
        return info?.startedAtMs
          ? { task, endMs: info.exit?.finishedAtMs ?? Number.MAX_VALUE }
          : [];
      });
    const last = startedTasks.sort((a, b) => b.endMs - a.endMs)[0]?.task;
    if (last === undefined) return;
    for (const path of anonymousPathsOf(last, successor, this.#deps)) {
      const existing = volumes.copies.activeCopy(managedVolumeNameOf(managedSlot, path));
      if (!existing || existing.isUntouched)
        await renameToManagedVolume(containerIdOf(last.id), managedSlot, path, this.#deps);
    }
  }

  /**
   * Copies a managed volume into the mount that has replaced it. Returns whether the container must be recreated.
   * `recorded` is the leader's record of the managed volume, if there is one.
   */
  async #copyIntoMount(
    task: Task,
    request: PrepareMounts,
    { from: { name, dataPath }, path, mount, recorded }: CopySource,
    prepared: MountSpec,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { volumes, taskVolumes, agent, tasks } = this.#deps;
    const { copies, users } = volumes;
    if (!recorded && (await isCopied(dataPath))) return false;
    // Wait for the source's writers to stop, so that the copy includes their last writes.
    const isWriter = ({ task: other }: NeighbourTask) =>
      other.id !== task.id && users.runningWith(name).includes(containerIdOf(other.id));
    if (recorded && tasks().some(isWriter)) {
      request.waiter?.onWait?.(
        `waiting for the tasks with volume ${name} to stop, to copy it to ${path}`,
      );
      await agent.waitUntil(() => !tasks().some(isWriter), signal);
      request.waiter?.onWait?.("");
    }
    if (copies.activeCopy(name) === undefined) return true; // Another task has moved it meanwhile.
    // Wait for both volumes as if the task mounted them. The source's target path is only a placeholder.
    const sourceAndDestination = [mount, volumeMount(name, join(path, name), {})].map(withNoCopy);
    await taskVolumes.beforeStart({ ...request, mounts: sourceAndDestination }, task, signal);
    const beforeCopy = (): void => {
      if (users.runningWith(name).length > 0) {
        const message = `volume ${name} is in use, so its data cannot be copied into the new mount at ${path}; stop its containers, and deploy again`;
        throw failedPrecondition(message);
      }
      request.waiter?.onWait?.(`copying volume ${name} into the new mount at ${path}`);
    };
    const copyData = async (): Promise<boolean> => {
      const from = copies.activeCopy(name);
      if (from === undefined) return true;
      if (from.isUntouched) return false; // No task has written to the source.
      // Undefined if the destination is not in Skep's volume store, as with a bind mount.
      const to = prepared.isManaged ? copies.activeCopy(mount.source) : undefined;
      const relativePath = path.slice(prepared.target.length + 1);
      const subpath = join(mount.volume?.subpath ?? "", relativePath);
      const mountpoint = to ? to.dataPath : prepared.source;
      const inside = to ? subpath : relativePath || ".";
      if (!(await stat(mountpoint)).isDirectory()) return false;
      await makeParents(mountpoint, `${inside}/file`); // The dummy file name makes this create `inside` too.
      const opened = openSubpath({ name: mount.source, mountpoint }, inside);
      const destination = {
        id: join(to?.id ?? mount.source, subpath),
        folder: opened.path,
        mountPoints: pathsInside(path, mountPointsOf(task.spec, request.mounts)),
        staging: to
          ? join(dirname(to.dataPath), "fill")
          : join(opened.path, `.skep-fill-${from.id}`),
        isRetry: recorded?.isRetry === true,
        setAside: createSetAside(this.#deps, task, join(mount.source, subpath)),
      };
      const didCopy = await copyIntoMount(from.dataPath, destination, beforeCopy, signal).finally(
        () => opened.close(),
      );
      if (!didCopy) return false;
      // Delete the source only if the leader has recorded the destination (`heir`), so a rollback can find the data.
      if (recorded?.heir?.name === mount.source) await copies.folders.discard(from);
      else await markCopied(from.dataPath, destination);
      request.waiter?.onWait?.("");
      return true;
    };
    // `change` locks a volume.
    return await copies.change(mount.source, () => copies.change(name, copyData));
  }
}

/** The paths at which a task's container has an anonymous volume, and which `successor` persists. */
export function anonymousPathsOf(task: Task, successor: Task, { runtime }: NamingDeps): string[] {
  const id = containerIdOf(task.id);
  const paths = runtime
    .spec(id)
    .mounts.flatMap(({ volume, target }) =>
      volume === anonymousVolumeName(id, target) ? target : [],
    );
  // With Compose semantics, a new mount at such a path takes over the data too.
  const persisted = hasComposeSemantics(successor.spec)
    ? anonymousFoldersOf(task.spec, paths)
    : managedFoldersOf(successor.spec, paths);
  return persisted.filter((path) => paths.includes(path));
}
