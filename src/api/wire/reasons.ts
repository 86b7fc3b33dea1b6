import { updateFailureFromText } from "../syntax/reasons/from-texts.ts";
import { isPull, type TaskReasonKind, type UpdateReasonInfo } from "../syntax/reasons/kinds.ts";
import type { ServiceJson } from "./service.ts";
import type { TaskJson } from "./task.ts";

/** Why a task waits or was rejected. dockerd does not say. */
export function taskReason({ Status }: TaskJson): TaskReasonKind | undefined {
  return Status.Reason;
}

/** The progress of a task's image pull. It is in `Err` while the task is preparing, and in `Message` in a preflight. */
export function pullNoteOf(task: TaskJson): string | undefined {
  const { State, Err, Message } = task.Status;
  if (!isPull(taskReason(task))) return undefined;
  return State === "preparing" ? Err : Message;
}

/** Why an update waits, was paused or was rolled back. Falls back on parsing the status text of dockerd. */
export function updateReason({ UpdateStatus }: ServiceJson): UpdateReasonInfo | undefined {
  const { Reason, Message = "" } = UpdateStatus ?? {};
  if (Reason === undefined) return updateFailureFromText(Message);
  return { kind: Reason.Kind, taskId: Reason.TaskID, detail: Reason.Detail };
}

/** Whether an update or rollback is paused, and can be resumed. An abandoned rollback has the state of a paused one. */
export function isUpdatePaused(service: ServiceJson): boolean {
  const hasPausedState = service.UpdateStatus?.State?.endsWith("paused") === true;
  // The API reports a permanently failed job as a paused update.
  return hasPausedState && service.JobStatus === undefined && !isRollbackAbandoned(service);
}

/** Whether the service has returned to the version that ran, because a rollback could not start its tasks. */
export function isRollbackAbandoned({ UpdateStatus }: ServiceJson): boolean {
  return UpdateStatus?.CompletedAt !== undefined && UpdateStatus.Reason?.Kind === "rollback-failed";
}

/** Whether no update is in progress. */
export function isSettled(service: ServiceJson): boolean {
  const endStates = [undefined, "completed", "rollback_completed"];
  return endStates.includes(service.UpdateStatus?.State) || isRollbackAbandoned(service);
}
