import type { Node } from "../gen/skep/Node.ts";
import type { Task } from "../gen/skep/Task.ts";
import { isTerminal } from "./task-state.ts";

interface NodeView {
  get(table: "node", id: string): Node | undefined;
}

/**
 * Whether the task was told to stop only because the leader has lost its node. That stop is never sent to the node,
 * and can be undone (decision 0190).
 */
export function isUnreachable(task: Task): boolean {
  return (
    Boolean(task.unreachable) &&
    task.desiredState === "SHUTDOWN" &&
    !isTerminal(task.status?.state ?? "NEW")
  );
}

/** Whether an unreachable task gets the traffic of those nodes that reach it, and no other replica. */
export function servesIfReachable(task: Task): boolean {
  if (!isUnreachable(task) || task.status?.state !== "RUNNING") return false;
  const { isReplaced, isReported, isHealthy } = task.unreachable ?? {};
  return !isReplaced || (isReported === true && isHealthy !== false);
}

/** Whether the task runs, as far as the managers can tell. On a node that is down, only one that is in use counts. */
export function isUpOn(node: Node | undefined, task: Task): boolean {
  if (task.status?.state !== "RUNNING" || node === undefined) return false;
  if (node.status?.state !== "DOWN") return true;
  const isInUse = task.desiredState === "COMPLETE" || servesIfReachable(task);
  return isInUse && node.status.hostAnswers === true;
}

/** Whether the task is unreachable, and yet in service as far as the managers can tell. */
export function servesUnreachable(view: NodeView, task: Task): boolean {
  return servesIfReachable(task) && isUpOn(view.get("node", task.nodeId), task);
}

/** The task as clients see it. Proxies that read the API go by the desired state, and must not drop a task that serves. */
export function shownTask(view: NodeView, task: Task): Task {
  return servesUnreachable(view, task) ? adopted(task) : task;
}

/** The task with its stop undone. */
export function adopted(task: Task): Task {
  return { ...givenUp(task), desiredState: task.jobIteration ? "COMPLETE" : "RUNNING" };
}

/** The task with its stop made final. */
export function givenUp({ unreachable: _mark, _unreachable, ...task }: Task): Task {
  return task;
}
