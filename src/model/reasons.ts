import type {
  TaskReasonFacts,
  TaskReasonKind,
  UpdateReasonFacts,
} from "../api/syntax/reasons/kinds.ts";
import {
  taskReasonFromTexts,
  updateReasonFromText,
} from "../api/syntax/reasons/older-versions/from-texts.ts";
import type { Service } from "../gen/skep/Service.ts";
import type { Task } from "../gen/skep/Task.ts";
import type { TaskStatus } from "../gen/skep/TaskStatus.ts";
import type { UpdateState } from "../gen/skep/UpdateState.ts";
import type { UpdateStatus } from "../gen/skep/UpdateStatus.ts";
import { trialNodeOf } from "./trial.ts";

/** Why a task waits or was rejected, whichever version has written its status. */
export function reasonOf({ status }: Pick<Task, "status">): TaskReasonFacts | undefined {
  if (status === null) return undefined;
  if (status.reason) return status.reason as TaskReasonFacts;
  return taskReasonFromTexts(status.state, status.message, status.err);
}

/** What a task waits for now. While a copy of it is tried, that may be the image. */
export function waitOf(task: Task): TaskReasonKind | undefined {
  const pull = trialNodeOf(task) === "" ? undefined : task.trial?.pull;
  return pull ? (pull as TaskReasonKind) : reasonOf(task)?.kind;
}

/** The status with this reason instead of its former one. */
export function withReason(status: TaskStatus, facts: TaskReasonFacts | undefined): TaskStatus {
  if (facts === undefined && !status.reason) return status;
  const { reason: _former, _reason, ...rest } = status;
  if (facts === undefined) return rest;
  const { kind, fullSubnets = [], allowedMs = 0 } = facts;
  return { ...rest, reason: { kind, fullSubnets, allowedMs }, _reason: "reason" };
}

/** Why an update waits, was paused or was rolled back, whichever version has written its status. */
export function updateReasonOf({
  updateStatus,
}: Pick<Service, "updateStatus">): UpdateReasonFacts | undefined {
  if (updateStatus?.reason) return updateStatus.reason as UpdateReasonFacts;
  return updateStatus ? updateReasonFromText(updateStatus.message) : undefined;
}

export const onRequest: UpdateReasonFacts = { kind: "on-request", taskId: "", detail: "" };

/** A state with its reason, and with the message that Docker's clients and older managers need. */
export function updateState(
  state: UpdateState,
  reason?: UpdateReasonFacts,
): Pick<UpdateStatus, "state" | "message" | "reason"> {
  return { state, message: updateText(state, reason), ...(reason && { reason }) };
}

function updateText(state: UpdateState, reason: UpdateReasonFacts | undefined): string {
  const noun = state.startsWith("ROLLBACK") ? "rollback" : "update";
  const answers =
    reason?.kind === "bad-answers" && `task ${reason.taskId} answered ${reason.detail}`;
  if (reason?.kind === "rollback-failed")
    return `rollback undone due to failure or early termination of task ${reason.taskId}`;
  if (state.endsWith("COMPLETED")) return `${noun} completed${answers ? ` after ${answers}` : ""}`;
  if (reason === undefined) return `${noun} in progress`;
  if (state === "UPDATING") return `update in progress: ${reason.detail}`;
  const isPaused = state.endsWith("PAUSED");
  if (reason.kind === "on-request")
    return isPaused ? `${noun} paused on request` : "manually requested rollback";
  const cause = answers
    ? `because ${answers}`
    : `due to failure or early termination of task ${reason.taskId}`;
  return isPaused ? `${noun} paused ${cause}` : `update rolled back ${cause}`;
}
