import type { Node } from "../../../../gen/skep/Node.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { withReason } from "../../../../model/reasons.ts";
import { strandedFilesOf } from "../../../../model/shared-database.ts";
import { isTerminal } from "../../../../model/task-state.ts";
import { toTimestamp } from "../../../../model/time.ts";
import { failoverOutlookOf } from "../../../../scheduler/volumes/failover-policy.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { type HostObservation, leaseWaitOf } from "./next-outage.ts";

/** A database server on shared storage whose node is down, and which fails over once its lease has expired. */
export interface LeasedTask {
  readonly task: Task;
  readonly node: Node;
  readonly afterMs: number;
}

export function leasedTasksOfDownNodes(view: StoreView): LeasedTask[] {
  return [...view.all("node")].flatMap((node) => leasedTasksOf(view, node));
}

/** Empty unless the node is down. */
export function leasedTasksOf(view: StoreView, node: Node): LeasedTask[] {
  if (node.status?.state !== "DOWN") return [];
  return view.tasksOfNode(node.id).flatMap((task) => {
    const outlook =
      task.lease && strandedFilesOf(view, task) && failoverOutlookOf(view, task, node);
    return outlook && "afterMs" in outlook ? { task, node, afterMs: outlook.afterMs } : [];
  });
}

/** Records the end of the tasks that their hosts must have killed by now. That lets their replacements start. */
export function endExpiredTasks(
  tx: Transaction,
  observe: (nodeId: string) => HostObservation | undefined,
  nowMs: number,
): void {
  for (const { task, node, afterMs } of leasedTasksOfDownNodes(tx)) {
    const seen = observe(node.id);
    if (!seen || !task.lease || !leaseWaitOf(task.lease, afterMs, seen).isOver) continue;
    tx.update("task", withExpiredLease(task, nowMs));
    // This write conflicts with a session that the lost node is opening at the same time.
    tx.update("node", node);
  }
}

/** The task as its node would report it after fencing it. */
export function withExpiredLease(task: Task, nowMs: number): Task {
  if (task.status === null) return task;
  const now = toTimestamp(nowMs);
  const status = {
    ...withReason(task.status, { kind: "fenced" }),
    state: isTerminal(task.status.state) ? task.status.state : "SHUTDOWN",
    message: "shutdown",
    err: "its lease has expired, because its node had lost contact with the managers",
    timestamp: now,
    appliedAt: now,
  } as const;
  return { ...task, status };
}
