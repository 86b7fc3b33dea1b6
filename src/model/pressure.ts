import { nodeFaultMessage } from "../base/node-fault-message.ts";
import type { Node } from "../gen/skep/Node.ts";
import type { Shortage } from "../gen/skep/Shortage.ts";
import type { Task } from "../gen/skep/Task.ts";

/** Whether the task was rejected for a fault of its node. It has never run, and says nothing about its spec. */
export function isNodeFault({ status }: Pick<Task, "status">): boolean {
  // A node that could not store a task's progress prepares it again after a restart, although it has run.
  return status?.state === "REJECTED" && status.message === nodeFaultMessage && !status.runningAt;
}

const none: readonly Shortage[] = [];

/** What the node has last reported to be short of. */
export function shortagesOf({ description }: Pick<Node, "description">): readonly Shortage[] {
  return description?.pressure?.shortages ?? none;
}
