import type { Task } from "../../gen/skep/Task.ts";

/**
 * Whether load balancers and DNS may send requests to a task. It must be running, which includes that it is healthy,
 * and must not be about to stop. The desired state of a job's task is COMPLETE, and it gets requests until then.
 * The task of `service run` never does.
 */
export function isServing(
  task: Pick<Task, "status" | "desiredState"> & Partial<Pick<Task, "spec">>,
): boolean {
  return (
    task.status?.state === "RUNNING" &&
    !task.spec?.oneOff &&
    (task.desiredState === "RUNNING" || task.desiredState === "COMPLETE")
  );
}
