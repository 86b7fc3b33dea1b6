import { sleep } from "../../../../base/clock.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { fileVolumesOf } from "../../../../model/mounts/file-volumes.ts";
import { managedSlotOf } from "../../../../model/mounts/managed-paths.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import { volumeNamed } from "../../../../model/volumes/task-volumes.ts";
import type { ContainerRuntime } from "../../../../runtime/container-runtime.ts";
import type { Executor } from "../../../../worker/executor/executor.ts";
import type { Copy } from "../../../../worker/volumes/copies/copy.ts";
import type { TaskVolumesDeps } from "../task-volumes.ts";

/** Bounds the wait for the leader to record a volume, which never happens if the service has dropped the path. */
const recordTimeoutMs = 5_000;
const pollMs = 50;

export interface ShutdownWritesDeps extends TaskVolumesDeps {
  readonly runtime: Pick<ContainerRuntime, "find" | "spec" | "stop">;
  readonly expectRestart: Executor["expectRestart"];
}

/**
 * Handles tasks that first write to a managed volume during shutdown, and makes sure that the replacement task sees
 * that data (decision 0216).
 */
export class ShutdownWrites {
  readonly #deps: ShutdownWritesDeps;
  /** Maps the id of a stopping task to its volumes that had no data when the stop began. */
  readonly #unwritten = new Map<string, string[]>();

  constructor(deps: ShutdownWritesDeps) {
    this.#deps = deps;
  }

  async beforeStop(task: Task): Promise<void> {
    if (this.#unwritten.has(task.id)) return;
    const unwritten = (await this.#readVolumes(task)).filter(({ isUntouched }) => isUntouched);
    this.#unwritten.set(
      task.id,
      unwritten.map(({ name }) => name),
    );
  }

  /** Resolves once the task's exit may be reported, which lets a stop-first replacement start. */
  async afterEnd(task: Task): Promise<void> {
    const unwritten = this.#unwritten.get(task.id);
    this.#unwritten.delete(task.id);
    // A job or a one-off command ends by itself, and whatever runs next must find what it wrote to a project file.
    const isRun = Boolean(task.jobIteration ?? task.spec?.oneOff);
    if (unwritten === undefined && !isRun) return;
    const written = (await this.#readVolumes(task)).flatMap(({ name, isUntouched }) =>
      isUntouched ? [] : name,
    );
    for (const name of written)
      if (!isRun && unwritten?.includes(name)) await this.#restartSuccessors(task, name);
    const mayBeReplacedElsewhere = task.slot > 0 && task.desiredState === "SHUTDOWN";
    if (!mayBeReplacedElsewhere && !isRun) return;
    const unrecorded = written.filter((name) => !volumeNamed(task, name));
    await this.#waitUntilRecorded(unrecorded);
  }

  /** Reads the task's managed volumes from disk. */
  async #readVolumes(task: Task): Promise<Copy[]> {
    const { runtime, volumes } = this.#deps;
    const id = containerIdOf(task.id);
    const mayHaveVolumes = managedSlotOf(task) !== undefined || fileVolumesOf(task).length > 0;
    if (!mayHaveVolumes || runtime.find(id) === undefined) return [];
    const names = runtime
      .spec(id)
      .mounts.flatMap(({ volume }) => volume ?? [])
      // Only managed volumes have this flag.
      .filter((name) => volumes.copies.activeCopy(name)?.isUntouched !== undefined);
    // An empty `change` forces a rescan. It also waits for a scan in progress, and reports the result immediately.
    for (const name of names.filter((name) => volumes.copies.activeCopy(name)?.isUntouched))
      await volumes.copies.change(name, async () => {});
    return names.flatMap((name) => volumes.copies.activeCopy(name) ?? []);
  }

  /**
   * Restarts start-first replacements that saw an empty volume. Uses SIGKILL, because on a graceful stop they would
   * overwrite the data that their predecessor saved.
   */
  async #restartSuccessors(ended: Task, volume: string): Promise<void> {
    const { runtime, volumes, tasks, expectRestart, log } = this.#deps;
    const startedAtMs = ({ id }: Task) => runtime.find(containerIdOf(id))?.startedAtMs ?? 0;
    for (const { task } of tasks()) {
      const id = containerIdOf(task.id);
      const isSuccessor =
        task.serviceId === ended.serviceId &&
        task.slot === ended.slot &&
        startedAtMs(task) > startedAtMs(ended);
      if (!isSuccessor || !volumes.users.runningWith(volume).includes(id) || !expectRestart(id))
        continue;
      log.info({ taskId: task.id, volume }, "restarting a task to load what its predecessor saved");
      await runtime.stop(id, { signal: "SIGKILL", graceMs: 0 });
    }
  }

  /**
   * Waits until the leader has recorded each volume's home node. By then the leader has also replaced any successor
   * task that it had scheduled on another node.
   */
  async #waitUntilRecorded(names: readonly string[]): Promise<void> {
    const { volumes, clock } = this.#deps;
    const hasHome = (name: string) =>
      volumes.homes.names().includes(name) || volumes.homes.remoteHomeOf(name);
    const deadlineMs = clock.monotonic() + recordTimeoutMs;
    while (!names.every(hasHome) && clock.monotonic() < deadlineMs) await sleep(clock, pollMs);
  }
}
