import { dirname, join } from "node:path";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { mountPointsOf, pathsInside } from "../../model/kept/mount-points.ts";
import {
  type Keeper,
  keeperOf,
  keptFilesOf,
  keptFoldersOf,
  keptNameOf,
  targetOf,
} from "../../model/kept/paths.ts";
import { containerIdOf } from "../../model/task-name.ts";
import type { MountSpec } from "../../runtime/container-spec.ts";
import type { PrepareMounts } from "../volumes/mount-preparer.ts";
import { openSubpath } from "../volumes/subpath.ts";
import type { NeighbourTask, TaskVolumes } from "../volumes/task-volumes.ts";
import { anonymousVolumeName } from "../volumes/volume.ts";
import { endHanding, forgetHanding, handOn } from "./hand-on.ts";
import { hasOutdatedFile } from "./kept-files.ts";
import { formerCopyOf, volumeMount, withKeptMounts, withoutFill } from "./kept-mounts.ts";
import { type NamingDeps, nameVolume } from "./name-volume.ts";

export interface KeptFoldersDeps extends NamingDeps {
  readonly taskVolumes: Pick<TaskVolumes, "beforeStart">;
  readonly tasks: () => readonly NeighbourTask[];
}

/** For a daemon that starts: names the anonymous volumes of the tasks that were in service. Never rejects. */
export async function adoptKeptFolders(tasks: Iterable<Task>, deps: NamingDeps): Promise<void> {
  for (const task of tasks) {
    const [keeper, info] = [keeperOf(task), deps.runtime.find(containerIdOf(task.id))];
    if (!keeper || !info?.startedAtMs) continue;
    if (info.state !== "running" && task.desiredState !== "RUNNING") continue;
    try {
      for (const path of anonymousPathsOf(task, deps))
        await nameVolume(info.id, keeper, path, deps);
    } catch (error) {
      const fields = { taskId: task.id, err: errorMessage(error) };
      deps.log.warn(fields, "could not name the volume of a task; the next task will retry");
    }
  }
}

/** Gives tasks the folders that their predecessors have written. Requests have the mounts of the task's spec. */
export class KeptFolders {
  readonly #deps: KeptFoldersDeps;

  constructor(deps: KeptFoldersDeps) {
    this.#deps = deps;
  }

  /** The request with a named volume for each kept folder. */
  async prepare(task: Task, request: PrepareMounts): Promise<PrepareMounts> {
    const keeper = keeperOf(task);
    if (keeper === undefined) return request;
    await this.#inherit(task, keeper);
    const mounts = withKeptMounts(task, request, this.#deps.volumes.copies);
    return { ...request, mounts, mountPoints: mountPointsOf(task.spec, request.mounts) };
  }

  /** Copies kept data into new mounts. Returns whether the prepared container must be created again to see its data. */
  async beforeStart(task: Task, request: PrepareMounts, signal: AbortSignal): Promise<boolean> {
    const keeper = keeperOf(task);
    if (keeper === undefined) return false;
    const { volumes, runtime } = this.#deps;
    await this.#inherit(task, keeper);
    const actual = runtime.spec(request.containerId).mounts;
    let isOutdated = await hasOutdatedFile(task, actual);
    for (const mount of this.mountsOf(task, request)) {
      const prepared = actual.find(({ target }) => target === targetOf(mount));
      if (prepared === undefined) continue;
      if (mount.type === "VOLUME" && mount.source !== "" && prepared.volume !== mount.source)
        isOutdated = true;
      else if (await this.#handOn(task, request, mount, prepared, signal)) isOutdated = true;
      const copy = volumes.copies.underName(mount.source);
      if (copy?.name === keptNameOf(keeper, mount.target)) await forgetHanding(copy.dataPath);
    }
    return isOutdated;
  }

  /** The mounts that a prepared container should have, with those of its kept files. */
  mountsOf(task: Task, { containerId, mounts }: PrepareMounts): Mount[] {
    const { volumes, runtime } = this.#deps;
    const actual = runtime.spec(containerId).mounts.filter(({ volume }) => volume !== undefined);
    const imageVolumes = actual.map(({ target }) => target);
    const files = actual.filter(({ target }) => keptFilesOf(task.spec).includes(target));
    return [
      ...withKeptMounts(task, { mounts, imageVolumes }, volumes.copies),
      ...files.map(({ volume = "", target }) => volumeMount(volume, target, { noCopy: true })),
    ];
  }

  // The slot's last container may have ended before the upgrade, or have had Swarm's meaning.
  async #inherit({ serviceId, slot }: Task, keeper: Keeper): Promise<void> {
    const { runtime, tasks, volumes } = this.#deps;
    const ran = tasks()
      .filter(({ task }) => task.serviceId === serviceId && task.slot === slot)
      .flatMap(({ task }) => {
        const info = runtime.find(containerIdOf(task.id));
        return info?.startedAtMs
          ? { task, endMs: info.exit?.finishedAtMs ?? Number.MAX_VALUE }
          : [];
      });
    const last = ran.sort((a, b) => b.endMs - a.endMs)[0]?.task;
    if (last === undefined) return;
    for (const path of anonymousPathsOf(last, this.#deps)) {
      const present = volumes.copies.underName(keptNameOf(keeper, path));
      if (!present || present.isUntouched)
        await nameVolume(containerIdOf(last.id), keeper, path, this.#deps);
    }
  }

  async #handOn(
    task: Task,
    request: PrepareMounts,
    mount: Mount,
    prepared: MountSpec,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { volumes, taskVolumes } = this.#deps;
    const { copies, users } = volumes;
    const name = formerCopyOf(task, mount, copies)?.name;
    const recorded = task.kept?.volumes.find(({ path }) => path === prepared.target);
    if (name === undefined || recorded?.name === mount.source) return false;
    // Both must be the valid copies, and the predecessor must have stopped writing.
    const both = [mount, volumeMount(name, join(mount.target, name), {})].map(withoutFill);
    await taskVolumes.beforeStart({ ...request, mounts: both }, task, signal);
    const begin = (): void => {
      if (users.runningWith(name).length > 0) {
        const message = `volume ${name} is in use, so its data cannot be copied into the new mount at ${prepared.target}; stop its containers, and deploy again`;
        throw new ClusterError("FAILED_PRECONDITION", message);
      }
      request.waiter?.onWait?.(`copying volume ${name} into the new mount at ${prepared.target}`);
    };
    const work = async (): Promise<boolean> => {
      const from = copies.underName(name);
      if (from === undefined || from.isUntouched) return false;
      const to = prepared.isManaged ? copies.underName(mount.source) : undefined;
      const subpath = mount.volume?.subpath ?? "";
      const part = to && openSubpath({ name: to.name, mountpoint: to.dataPath }, subpath || ".");
      const taker = {
        id: join(to?.id ?? mount.source, subpath),
        folder: part?.path ?? prepared.source,
        mountPoints: pathsInside(prepared.target, mountPointsOf(task.spec, request.mounts)),
        staging: to
          ? join(dirname(to.dataPath), "fill")
          : join(prepared.source, `.skep-fill-${from.id}`),
      };
      const isCopied = await handOn(from.dataPath, taker, begin, signal).finally(() =>
        part?.close(),
      );
      // Only if the leader knows the heir does a task without the mount find the data there.
      if (isCopied && recorded?.heir?.name === mount.source) await copies.folders.discard(from);
      else await endHanding(from.dataPath, taker);
      if (isCopied) request.waiter?.onWait?.("");
      return isCopied;
    };
    return await copies.change(mount.source, () => copies.change(name, work));
  }
}

function anonymousPathsOf(task: Task, { runtime }: NamingDeps): string[] {
  const id = containerIdOf(task.id);
  const paths = runtime
    .spec(id)
    .mounts.flatMap(({ volume, target }) =>
      volume === anonymousVolumeName(id, target) ? target : [],
    );
  return keptFoldersOf(task.spec, paths).filter((path) => paths.includes(path));
}
