import type { Task } from "../gen/skep/Task.ts";
import type { TaskStatus } from "../gen/skep/TaskStatus.ts";
import type { Timestamp } from "../gen/skep/Timestamp.ts";
import { claimMessage, hasClaim } from "../model/claim.ts";
import { inheritedHostname } from "../model/managed/hostnames.ts";
import { withReason } from "../model/reasons.ts";
import { mayHaveStorage } from "../model/volumes/task-volumes.ts";
import { isOnVolumeHome } from "../model/volumes/tracking.ts";
import { acceptsTasks, isUp } from "./filters/ready.ts";
import { handoverWaitOf } from "./handover-wait.ts";
import type { PlacementTransaction } from "./placement-store.ts";
import { needsScheduling } from "./schedule.ts";
import type { Assignment, Unplaced } from "./scheduling-pass.ts";
import { fencedAnchorOf } from "./volumes/database-fence.ts";
import { writeHomes } from "./volumes/write-homes.ts";

const pendingMessage = "pending task scheduling";

/**
 * Assigns a task to its node. Returns the task if it must be placed again, because its volumes have changed or its node
 * no longer accepts tasks. The node is checked only if `nodesChanged`: nodes have changed since the placement was
 * decided.
 */
export function writeAssignment(
  tx: PlacementTransaction,
  assignment: Assignment,
  now: Timestamp,
  nodesChanged: boolean,
): Task | undefined {
  const task = tx.get("task", assignment.taskId);
  if (task === undefined || !needsScheduling(task)) return undefined;
  const { nodeId, generic } = assignment;
  if (nodesChanged) {
    const node = tx.get("node", nodeId);
    // A task may stay with its volume even on a paused or drained node.
    const accepts = isOnVolumeHome(tx, { ...task, nodeId }) ? isUp : acceptsTasks;
    if (node === undefined || !accepts(node)) return task;
  }
  if (handoverWaitOf(tx, task) !== undefined) return task;
  if (mayHaveStorage(task.spec)) {
    // Also records the node as the location of the task's data.
    const dataAllowsNode = writeHomes(tx, task, nodeId, fencedAnchorOf(tx, task));
    if (!dataAllowsNode) return task;
  }
  const placed = withAssignment(task, nodeId, generic, now);
  const hostname = inheritedHostname(tx, placed);
  tx.update("task", hostname === undefined ? placed : { ...placed, hostname });
  return undefined;
}

/** Records a claim: the task stays PENDING, but reserves the resources of the task that it replaces. */
export function writeClaim(tx: PlacementTransaction, claim: Assignment, now: Timestamp): void {
  const task = tx.get("task", claim.taskId);
  if (task === undefined || !needsScheduling(task) || hasClaim(task)) return;
  const status = withReason(statusOf(task, "PENDING", claimMessage, "", now), { kind: "claim" });
  tx.update("task", { ...withAssignment(task, claim.nodeId, claim.generic, now), status });
}

/** Writes the reason why no node fits into the task's status. A task with a claim loses it. */
export function writeExplanation(
  tx: PlacementTransaction,
  { taskId, explanation: err, heldBy }: Unplaced,
  now: Timestamp,
): void {
  const task = tx.get("task", taskId);
  if (task === undefined || !needsScheduling(task) || task.status?.err === err) return;
  const reason = err === "" ? undefined : ({ kind: heldBy ?? "no-node" } as const);
  if (hasClaim(task)) {
    const isGlobal = task.slot === 0;
    const nodeId = isGlobal ? task.nodeId : "";
    const status = withReason(statusOf(task, "PENDING", pendingMessage, err, now), reason);
    tx.update("task", { ...task, nodeId, assignedGenericResources: [], status });
    return;
  }
  const message = task.status?.message || pendingMessage;
  const status = withReason(statusOf(task, "PENDING", message, err, now), reason);
  tx.update("task", { ...task, status });
}

// Here and in `statusOf`, all fields are listed explicitly. In V8, an object spread takes three times the memory, and
// more time than the rest of the function.
function withAssignment(
  task: Task,
  nodeId: string,
  generic: Assignment["generic"],
  now: Timestamp,
): Task {
  const before = task.assignedGenericResources;
  const placed: Task = {
    id: task.id,
    meta: task.meta,
    spec: task.spec,
    specVersion: task.specVersion,
    serviceId: task.serviceId,
    slot: task.slot,
    nodeId,
    annotations: task.annotations,
    serviceAnnotations: task.serviceAnnotations,
    status: statusOf(task, "ASSIGNED", "scheduler assigned task to node", "", now),
    desiredState: task.desiredState,
    networks: task.networks,
    endpoint: task.endpoint,
    logDriver: task.logDriver,
    // Nearly all tasks have none and can share one empty list.
    assignedGenericResources: generic.length + before.length === 0 ? before : [...generic],
    jobIteration: task.jobIteration,
    moving: task.moving,
  };
  // `kept` holds the task's managed volumes.
  if (task.kept) placed.kept = task.kept;
  if (task.earlierRestarts) placed.earlierRestarts = task.earlierRestarts;
  if (task.blocksMetadata) placed.blocksMetadata = true;
  if (task.origin) placed.origin = task.origin;
  if (task.startPeriodMs) placed.startPeriodMs = task.startPeriodMs;
  return task.appliedVolumes ? { ...placed, appliedVolumes: task.appliedVolumes } : placed;
}

function statusOf(
  task: Task,
  state: "PENDING" | "ASSIGNED",
  message: string,
  err: string,
  now: Timestamp,
): TaskStatus {
  const before = task.status;
  return {
    timestamp: now,
    state,
    message,
    err,
    container: before?.container ?? null,
    portStatus: before?.portStatus ?? null,
    appliedBy: before?.appliedBy ?? "",
    appliedAt: before?.appliedAt ?? null,
    runningAt: before?.runningAt ?? null,
  };
}
