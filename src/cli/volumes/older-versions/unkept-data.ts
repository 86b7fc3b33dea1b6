import { composeServiceLabel } from "../../../api/syntax/compose-labels.ts";
import { taskReason } from "../../../api/wire/reasons.ts";
import type { TaskJson } from "../../../api/wire/task.ts";

// Managers warn of the VOLUME of a task of `skep deploy` only while they or its node are older than 0.5.0.
export function hasUnkeptData(task: TaskJson): boolean {
  const isOfCompose = task.Spec.ContainerSpec?.Labels?.[composeServiceLabel] !== undefined;
  return isOfCompose && Boolean(task.Slot) && taskReason(task) === "warning";
}
