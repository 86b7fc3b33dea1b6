import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { withReason } from "../../model/reasons.ts";
import { taskReasonFromTexts, updateReasonFromText } from "./reason-texts.ts";

// Versions before 0.4.0 stored the reason of a status only as English text.

/** Returns `task` itself unless its texts state a reason that its status lacks. */
export function withTaskReason(task: Task): Task {
  const { status } = task;
  if (status === null || status.reason) return task;
  const reason = taskReasonFromTexts(status.state, status.message, status.err);
  return reason ? { ...task, status: withReason(status, reason) } : task;
}

/** Returns `service` itself unless the message of its update states a reason that the status lacks. */
export function withUpdateReason(service: Service): Service {
  const status = service.updateStatus;
  if (status === null || status.reason) return service;
  const reason = updateReasonFromText(status.message);
  return reason ? { ...service, updateStatus: { ...status, reason, _reason: "reason" } } : service;
}
