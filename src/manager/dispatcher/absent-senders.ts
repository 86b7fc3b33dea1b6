import type { Node } from "../../gen/skep/Node.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { mayStillRun } from "../../model/may-still-run.ts";
import { isServing } from "../../model/networks/endpoint-assignments.ts";
import { timestampMs } from "../../model/time.ts";
import { servesIfReachable } from "../../model/unreachable.ts";
import type { StoreView } from "../../store/store-view.ts";

/**
 * Pure: whether requests are saved if the task's stop waits for a node that the leader misses. That node must know the
 * task. And all others must have a task to go to meanwhile, since a successor may be waiting for this stop.
 */
export function isWorthWaiting(view: StoreView, node: Node, task: Task): boolean {
  const isNewer = timestampMs(task.meta?.createdAt) >= timestampMs(node.meta?.updatedAt);
  if (node.status?.state === "DOWN" && isNewer) return false;
  const joined = view
    .tasksOfNode(node.id)
    .filter(mayStillRun)
    .flatMap(({ networks }) => networks)
    .concat(node.attachments);
  return (
    task.serviceId !== "" &&
    joined.some(({ networkId }) => task.networks.some((one) => one.networkId === networkId)) &&
    view.tasksOfService(task.serviceId).some((one) => isServing(one) || servesIfReachable(one))
  );
}

/**
 * Pure: whether the stop can wait for as long as the node's host answers. That holds for a replacement whose original has
 * taken its slot back, because no user has asked for its end.
 */
export function mayWaitForReturn(view: StoreView, node: Node, task: Task): boolean {
  if (!node.status?.hostAnswers || task.desiredState !== "REMOVE" || task.jobIteration)
    return false;
  if (view.get("node", task.nodeId)?.spec?.availability === "DRAIN") return false;
  const isOriginal = (one: Task) =>
    one.slot === task.slot &&
    isServing(one) &&
    timestampMs(one.meta?.createdAt) < timestampMs(task.meta?.createdAt);
  return task.slot > 0 && view.tasksOfService(task.serviceId).some(isOriginal);
}
