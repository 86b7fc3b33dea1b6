import { createHash } from "node:crypto";
import type { Task } from "../gen/skep/Task.ts";

/** The fields that a task's name consists of. */
export type TaskNameParts = Pick<Task, "id" | "slot" | "nodeId" | "serviceAnnotations"> &
  Partial<Pick<Task, "spec">>;

/**
 * The name of a task and its container: `web.3.TASKID`, `agent.NODEID.TASKID` for a global service, or `web.run.TASKID`
 * for `service run`.
 */
export function taskName(task: TaskNameParts): string {
  const slot = task.slot > 0 ? String(task.slot) : task.nodeId;
  return `${task.serviceAnnotations?.name ?? ""}.${task.spec?.oneOff ? "run" : slot}.${task.id}`;
}

/** The id of a task's container. It is derived from the task's id, so that a restarted daemon finds the container. */
export function containerIdOf(taskId: string): string {
  return createHash("sha256").update(`task ${taskId}`).digest("hex");
}
