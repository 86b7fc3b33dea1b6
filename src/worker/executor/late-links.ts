import { isClusterError } from "../../base/errors.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskController } from "./task-controller.ts";

// On macvlan, ipvlan and bridge networks the node gives out the addresses. A range may have only one, which the task
// that is being replaced holds until its successor is READY.

/** Prepares a task. One that may not run yet and gets no address is only checked, and prepared when it starts. */
export async function prepareOrCheck(
  controller: Pick<TaskController, "prepare" | "remove">,
  task: Task,
  signal: AbortSignal,
): Promise<void> {
  try {
    await controller.prepare(task, signal);
  } catch (error) {
    const isFull = isClusterError(error, "RESOURCE_EXHAUSTED") && hasLinks(task);
    if (!isFull || task.desiredState !== "READY") throw error;
    await controller.prepare({ ...task, networks: [] }, signal);
    await controller.remove(task);
  }
}

/** Starts a task, and prepares it first if it was only checked. */
export async function prepareAndStart(
  controller: Pick<TaskController, "prepare" | "start" | "containerStatus">,
  task: Task,
  signal: AbortSignal,
): Promise<void> {
  if (hasLinks(task) && controller.containerStatus(task) === null)
    await controller.prepare(task, signal);
  await controller.start(task, signal);
}

function hasLinks(task: Task): boolean {
  return task.networks.some(({ addresses }) => addresses.length === 0);
}
