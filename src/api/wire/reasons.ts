import { isPull, type TaskReasonKind, type UpdateReasonFacts } from "../syntax/reasons/kinds.ts";
import {
  taskReasonFromTexts,
  updateReasonFromText,
} from "../syntax/reasons/older-versions/from-texts.ts";
import type { ServiceJson } from "./service.ts";
import type { TaskJson } from "./task.ts";

/** Why a task waits or was rejected, whichever daemon has answered. */
export function taskReason({ Status }: TaskJson): TaskReasonKind | undefined {
  const { Reason, State = "new", Message = "", Err = "" } = Status;
  return Reason ?? taskReasonFromTexts(State, Message, Err)?.kind;
}

/** How far the task's image is, while it is being fetched. A task that is only tried has that in its message. */
export function pullNoteOf(task: TaskJson): string | undefined {
  const { State, Err, Message } = task.Status;
  if (!isPull(taskReason(task))) return undefined;
  return State === "preparing" ? Err : Message;
}

/** Why an update waits, was paused or was rolled back, whichever daemon has answered. */
export function updateReason({ UpdateStatus }: ServiceJson): UpdateReasonFacts | undefined {
  const { Reason, Message = "" } = UpdateStatus ?? {};
  if (Reason === undefined) return updateReasonFromText(Message);
  return { kind: Reason.Kind, taskId: Reason.TaskID, detail: Reason.Detail };
}
