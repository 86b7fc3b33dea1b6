import type { TaskStatus } from "../gen/skep/TaskStatus.ts";
import { containerIdOf } from "../model/task-name.ts";
import type { AssignmentSet } from "./agent/assignment-set.ts";
import type { Executor } from "./executor/executor.ts";
import { planResumption } from "./executor/resume-task.ts";
import type { TaskNetworking } from "./executor/task-networking.ts";
import type { WorkerDeps } from "./worker-options.ts";

export interface AdoptionDeps extends Pick<WorkerDeps, "runtime" | "overlay" | "volumes"> {
  readonly networking: TaskNetworking;
  readonly executor: Pick<Executor, "assign">;
}

/** Resumes the tasks that the previous daemon process stored, and removes the leftovers of all other tasks. */
export async function adoptTasks(
  set: AssignmentSet,
  statuses: ReadonlyMap<string, TaskStatus>,
  deps: AdoptionDeps,
): Promise<void> {
  const { runtime, overlay, networking, executor } = deps;

  networking.restore(set);
  const sandboxes = new Map(overlay.sandboxes().map(({ id, path }) => [id, path]));
  for (const task of set.task.values()) {
    const containerId = containerIdOf(task.id);
    const sandbox = sandboxes.get(containerId);
    const container = runtime.find(containerId);
    const state = container?.state;
    const stored = statuses.get(task.id) ?? task.status;
    const mayRun =
      state === "running" || state === "created" || runtime.reusable.canRerun(containerId);
    // A container that has not started yet also needs its DNS resolver now, because starting does not create one.
    if (sandbox !== undefined && mayRun) {
      networking.registerWithResolver(task, containerId, sandbox);
    }
    if (stored !== null) executor.assign(task, planResumption(stored, container));
  }
  await removeUnknown(new Set([...set.task.keys()].map(containerIdOf)), statuses, deps);
}

// Removes the containers and sandboxes of tasks that were withdrawn just before the daemon died.
async function removeUnknown(
  containerIds: ReadonlySet<string>,
  statuses: ReadonlyMap<string, TaskStatus>,
  { runtime, overlay, volumes, networking }: AdoptionDeps,
): Promise<void> {
  for (const { id, labels } of runtime.list()) {
    const taskId = labels["com.docker.swarm.task.id"];
    if (containerIds.has(id) || taskId === undefined) continue;
    // Discard anonymous volumes only for a withdrawn task, which still has a stored status. Without a status, the store
    // has merely lost the task, so its data is preserved.
    if (statuses.has(taskId)) await volumes.abandon(id);
    await runtime.remove(id, { force: true });
    await volumes.release(id);
    await networking.detach(id);
  }
  for (const { id } of overlay.sandboxes()) {
    if (containerIds.has(id) || runtime.find(id) !== undefined) continue;
    await networking.detach(id);
  }
}
