import type { LogMessage } from "../../gen/skep/LogMessage.ts";
import { taskName } from "../../model/task-name.ts";
import type { StoreView } from "../../store/store-view.ts";

/** Nodes and leaders before 0.4.0 pass on no names with logs. */
export function withTaskName(message: LogMessage, view: StoreView): LogMessage {
  const { context } = message;
  const task = context && !context.taskName && view.get("task", context.taskId);
  return task ? { ...message, context: { ...context, taskName: taskName(task) } } : message;
}
