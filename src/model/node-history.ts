import { ClusterError, isClusterError } from "../base/errors.ts";
import type { Node } from "../gen/skep/Node.ts";

/** Whether the node has seen a newer state than the leader's, and waits for a person to accept the older one. */
export function isAhead(node: Node | undefined): boolean {
  return node?.history?.state === "HISTORY_AHEAD";
}

/** Whether the stored description may lack volumes that the node got in a newer state. */
export function mayHaveUnreportedData({ history, status }: Node): boolean {
  const hasDiverged = history?.state === "HISTORY_AHEAD" || history?.state === "HISTORY_ACCEPTED";
  return hasDiverged && status?.state === "UNKNOWN";
}

/** The refusal of a session by a leader whose state is older than one that the node has seen. */
export function olderStateError(text: string): ClusterError {
  return new ClusterError("FAILED_PRECONDITION", text, { details: { history: "older" } });
}

export function isOlderStateError(error: unknown): error is ClusterError {
  return isClusterError(error) && error.details["history"] === "older";
}

/** What a node that is ahead and `skep status` say. `subject` names the node. */
export function olderStateText(subject: string): string {
  return `${subject} has seen a newer state than the leader has, so it keeps its tasks and data, and takes no changes. If a manager was reverted or cloned, and its newer state still exists, start that. To replace newer tasks with those of the older state, on a manager run "skep swarm accept-state"`;
}

/** What a node says that has joined in a history that the leader lacks. */
export const unknownNodeText =
  "the leader's state is from before this node joined, so the node keeps its tasks and data, and takes no changes. Start the manager with the newer state if it exists. Otherwise save the data of its anonymous volumes, let it leave the swarm, and join it again";
