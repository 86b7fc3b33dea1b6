import type {
  TaskReasonInfo,
  TaskReasonKind,
  UpdateReasonInfo,
} from "../api/syntax/reasons/kinds.ts";
import type { Service } from "../gen/skep/Service.ts";
import type { Task } from "../gen/skep/Task.ts";
import type { TaskStatus } from "../gen/skep/TaskStatus.ts";
import type { UpdateState } from "../gen/skep/UpdateState.ts";
import type { UpdateStatus } from "../gen/skep/UpdateStatus.ts";
import { preflightNodeOf } from "./task-preflight.ts";

/** Why a task is waiting or was rejected. */
export function reasonOf({ status }: Pick<Task, "status">): TaskReasonInfo | undefined {
  return (status?.reason ?? undefined) as TaskReasonInfo | undefined;
}

/**
 * What a task is waiting for. While a node test-prepares a copy of the task (the preflight, stored as `trial`), that
 * may be the copy's image pull.
 */
export function waitReasonOf(task: Task): TaskReasonKind | undefined {
  const isInPreflight = preflightNodeOf(task) !== "";
  const pullReason = isInPreflight ? task.trial?.pull : undefined;
  return pullReason ? (pullReason as TaskReasonKind) : reasonOf(task)?.kind;
}

/** Replaces or clears the reason of a status. */
export function withReason(status: TaskStatus, reason: TaskReasonInfo | undefined): TaskStatus {
  if (reason === undefined && !status.reason) return status;
  const { reason: _previous, _reason, ...rest } = status;
  if (reason === undefined) return rest;
  const { kind, fullSubnets = [], allowedMs = 0 } = reason;
  return { ...rest, reason: { kind, fullSubnets, allowedMs }, _reason: "reason" };
}

/** Why an update is waiting, paused or rolled back. */
export function updateReasonOf({
  updateStatus,
}: Pick<Service, "updateStatus">): UpdateReasonInfo | undefined {
  return (updateStatus?.reason ?? undefined) as UpdateReasonInfo | undefined;
}

/**
 * The update state that clients see. An abandoned rollback has not completed, so it stays paused for them, as it would
 * in Swarm. For the orchestrator it is over, since the service has returned to the spec that ran.
 */
export function shownUpdateState(service: Pick<Service, "updateStatus">): UpdateState {
  const state = service.updateStatus?.state ?? "UPDATE_NONE";
  const isAbandoned = updateReasonOf(service)?.kind === "rollback-failed";
  return state === "ROLLBACK_COMPLETED" && isAbandoned ? "ROLLBACK_PAUSED" : state;
}

export const userRequestReason: UpdateReasonInfo = { kind: "on-request", taskId: "", detail: "" };

/** A state with its reason, and with the message that Docker's clients need. */
export function updateState(
  state: UpdateState,
  reason?: UpdateReasonInfo,
): Pick<UpdateStatus, "state" | "message" | "reason"> {
  return { state, message: updateText(state, reason), ...(reason && { reason }) };
}

function updateText(state: UpdateState, reason: UpdateReasonInfo | undefined): string {
  const noun = state.startsWith("ROLLBACK") ? "rollback" : "update";
  const badResponses =
    reason?.kind === "bad-answers" && `task ${reason.taskId} answered ${reason.detail}`;
  if (reason?.kind === "rollback-failed")
    return `rollback undone due to failure or early termination of task ${reason.taskId}`;
  if (state.endsWith("COMPLETED"))
    return `${noun} completed${badResponses ? ` after ${badResponses}` : ""}`;
  if (reason === undefined) return `${noun} in progress`;
  if (state === "UPDATING") return `update in progress: ${reason.detail}`;
  const isPaused = state.endsWith("PAUSED");
  if (reason.kind === "on-request")
    return isPaused ? `${noun} paused on request` : "manually requested rollback";
  const cause = badResponses
    ? `because ${badResponses}`
    : `due to failure or early termination of task ${reason.taskId}`;
  return isPaused ? `${noun} paused ${cause}` : `update rolled back ${cause}`;
}
