import { ClusterError } from "../base/errors.ts";
import type { Task } from "../gen/skep/Task.ts";

/** Whether the action of a `VolumeFilesRequest` changes the volume. */
export function isWriting(action: string): boolean {
  return action !== "stat" && action !== "read";
}

/** Throws FAILED_PRECONDITION unless managers may run a command in the task's container. */
export function checkTakesCommands({ id, serviceId, status }: Task): void {
  if (serviceId === "") {
    const text = `task ${id} stands for a standalone container; run the command on its own node`;
    throw new ClusterError("FAILED_PRECONDITION", text);
  }
  const state = status?.state ?? "NEW";
  // A task is STARTING until its health check passes, and one may want to see why it does not.
  if (state === "RUNNING" || state === "STARTING") return;
  const text = `task ${id} is not running: its state is ${state.toLowerCase()}`;
  throw new ClusterError("FAILED_PRECONDITION", text);
}
