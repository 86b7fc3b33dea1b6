import type { Clock } from "../../../base/clock.ts";
import { ClusterError, failedPrecondition } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { containerIdOf } from "../../../model/task-name.ts";
import { isForeignUserOf } from "../../../model/volumes/foreign-task.ts";
import type { MountSpec } from "../../../runtime/container-spec.ts";
import type { PrepareMounts } from "../../../worker/volumes/mount-preparer.ts";
import { type PlannedVolume, planMounts } from "../../../worker/volumes/plan-mounts.ts";
import type { Volumes } from "../../../worker/volumes/volumes.ts";
import { findUseBlocker, type UseBlocker } from "./commands/use-blocker.ts";
import type { VolumeAgent } from "./commands/volume-agent.ts";

/** How long a task waits for the home copy before it is rejected. A volume command may be about to activate it. */
const rejectAfterMs = 10_000;

/** Another task on this node that may share a volume. */
export interface NeighbourTask {
  readonly task: Task;
  /** Whether it is being stopped or removed, or is about to be. */
  readonly isStopping: boolean;
}

export interface TaskVolumesDeps {
  readonly volumes: Volumes;
  readonly agent: Pick<VolumeAgent, "commandsFor" | "waitUntil">;
  readonly leases?: { isValid(id: string | undefined): boolean | undefined };
  readonly tasks: () => readonly NeighbourTask[];
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Mounts volumes for tasks. A task only gets the home copy (the one valid copy in the cluster), and only starts after
 * the previous task has stopped writing to it.
 */
export class TaskVolumes {
  readonly #deps: TaskVolumesDeps;
  /** Prepared containers whose volumes are already populated from the image. */
  readonly #filled = new Set<string>();

  constructor(deps: TaskVolumesDeps) {
    this.#deps = deps;
  }

  /**
   * See `Volumes.prepare`. The volumes in `filledAtStart` are populated from the image only when the task starts.
   * Throws FAILED_PRECONDITION if this node lacks the home copy of a volume.
   */
  async prepare(
    request: PrepareMounts,
    task: Task,
    signal: AbortSignal,
    filledAtStart: readonly string[] = [],
  ): Promise<MountSpec[]> {
    const mounts = this.#localVolumes(request);
    await this.#waitUntilUnblocked(task, mounts, signal, () => this.#findBlocker(task, mounts));
    let isFilled = true;
    const admit = (name: string) => {
      // Empty for an anonymous or external volume.
      const localMounts = mounts.filter((planned) => planned.name === name);
      const blocker = this.#findBlocker(task, localMounts);
      if (blocker !== undefined) throw new ClusterError("ABORTED", blocker.reason);
      // Do not change files or owners under a running predecessor, which stays if the update fails.
      const hasPredecessor = this.#runningWith(localMounts, task).some(
        (other) => other.isStopping || other.task.serviceId === task.serviceId,
      );
      const isDeferred = localMounts.length > 0 && filledAtStart.includes(name);
      const mayFill = !hasPredecessor && !isDeferred;
      isFilled &&= mayFill;
      return { mayFill };
    };
    // `appliedVolumes` are those whose driver options replace the options of an existing volume.
    // The request's mounts match the spec's by index, but have their templates expanded.
    const appliedVolumes = (task.spec?.container?.mounts ?? []).flatMap(({ source }, index) =>
      task.appliedVolumes?.sources.includes(source) ? (request.mounts[index]?.source ?? []) : [],
    );
    const specs = await this.#deps.volumes.prepare({ ...request, admit, appliedVolumes });
    if (isFilled) this.#filled.add(request.containerId);
    return specs;
  }

  /** Waits until the prepared container may start, and marks it as started. Throws like `prepare`. */
  async beforeStart(request: PrepareMounts, task: Task, signal: AbortSignal): Promise<void> {
    const { volumes, agent, leases, tasks } = this.#deps;
    // The leader relies on a lease that it has recorded, even if a power cut has cost this node its own record.
    const lacksLease = () =>
      leases?.isValid(task.id) === undefined &&
      tasks().some(({ task: latest }) => latest.id === task.id && latest.lease);
    if (task.lease) await agent.waitUntil(() => !lacksLease(), signal);
    const mounts = this.#localVolumes(request);
    if (mounts.length === 0) return;
    const findBlocker = () =>
      this.#findBlocker(task, mounts) ?? this.#findStoppingWriter(task, mounts);
    // No await between the last check and the mark. This closes the race with sealing (fencing) the volume for a move.
    do await this.#waitUntilUnblocked(task, mounts, signal, findBlocker);
    while (findBlocker() !== undefined);
    volumes.users.markStarted(request.containerId);
    if (!this.#filled.has(request.containerId)) await volumes.fill(request, mounts);
  }

  /** Whether the task may restart with its existing mounts while no leader is available to confirm it. */
  mayRestart(task: Task, mounts: readonly MountSpec[]): boolean {
    const { agent, volumes, leases } = this.#deps;
    const service = task.serviceAnnotations?.name ?? "";
    return mounts.every(({ volume: name, readOnly, isManaged }) => {
      if (name === undefined || readOnly) return true;
      // A replacement on another node may be writing to a plugin's volume or a device by now.
      if (!isManaged) return false;
      const [commands, copy] = [agent.commandsFor(name) ?? [], volumes.copies.activeCopy(name)];
      const isLeaseValid = leases?.isValid(copy?.id);
      return findUseBlocker({ name, service, commands, copy, isLeaseValid }) === undefined;
    });
  }

  /** See `Volumes.release`. */
  async release(containerId: string): Promise<void> {
    this.#filled.delete(containerId);
    await this.#deps.volumes.release(containerId);
  }

  // The mounts of named volumes that are, or would be, stored in a folder on this node.
  #localVolumes(request: PrepareMounts): PlannedVolume[] {
    return planMounts(request).flatMap((mount) => {
      if (mount.kind !== "volume" || mount.isAnonymous) return [];
      const { name, driver, driverOptions } = mount;
      const isLocal = ["", "local"].includes(driver) && driverOptions["device"] === undefined;
      const isActive = this.#deps.volumes.copies.activeCopy(name)?.state === "COPY_ACTIVE";
      return isLocal || isActive ? mount : [];
    });
  }

  #findBlocker(task: Task, mounts: readonly PlannedVolume[]): UseBlocker | undefined {
    const { agent, volumes, leases } = this.#deps;
    const service = task.serviceAnnotations?.name ?? "";
    const blockers = mounts.flatMap(({ name }) => {
      const copy = volumes.copies.activeCopy(name);
      const [commands, isLeaseValid] = [agent.commandsFor(name), leases?.isValid(copy?.id)];
      return findUseBlocker({ name, service, commands, copy, isLeaseValid }) ?? [];
    });
    return blockers.find(({ isTransient }) => !isTransient) ?? blockers[0];
  }

  #findStoppingWriter(task: Task, mounts: readonly PlannedVolume[]): UseBlocker | undefined {
    const { copies, users } = this.#deps.volumes;
    for (const mount of mounts) {
      const { name, readOnly } = mount;
      if (readOnly || copies.activeCopy(name)?.state !== "COPY_ACTIVE") continue;
      const writers = users.of(name).filter((user) => user.writable?.includes(name));
      const other = this.#runningWith([mount], task).find(
        ({ task: neighbour, isStopping }) =>
          isStopping &&
          !isForeignUserOf(neighbour, task, name) &&
          writers.some(({ containerId }) => containerId === containerIdOf(neighbour.id)),
      );
      if (other === undefined) continue;
      return {
        reason: `volume ${name}: task ${other.task.id} is still stopping`,
        isTransient: true,
      };
    }
    return undefined;
  }

  // The other tasks that are running with one of the volumes mounted.
  #runningWith(mounts: readonly PlannedVolume[], task: Task): NeighbourTask[] {
    const ids = new Set(mounts.flatMap(({ name }) => this.#deps.volumes.users.runningWith(name)));
    if (ids.size === 0) return [];
    const others = this.#deps.tasks().filter((other) => other.task.id !== task.id);
    return others.filter((other) => ids.has(containerIdOf(other.task.id)));
  }

  async #waitUntilUnblocked(
    task: Task,
    mounts: readonly PlannedVolume[],
    signal: AbortSignal,
    findBlocker: () => UseBlocker | undefined,
  ): Promise<void> {
    const { volumes, agent, clock, log } = this.#deps;
    if (mounts.length === 0) return;
    await volumes.copies.refresh(mounts.map(({ name }) => name));
    let logged = "";
    let refusedSinceMs: number | undefined;
    await agent.waitUntil(() => {
      const blocker = findBlocker();
      if (blocker === undefined) return true;
      const { reason, isTransient } = blocker;
      if (reason !== logged) log.info({ taskId: task.id, reason }, "a task waits for a volume");
      logged = reason;
      refusedSinceMs = isTransient ? undefined : (refusedSinceMs ?? clock.monotonic());
      if (refusedSinceMs === undefined || clock.monotonic() - refusedSinceMs < rejectAfterMs) {
        return false;
      }
      throw failedPrecondition(reason);
    }, signal);
  }
}
