import { stackLabel } from "../../api/syntax/stack-label.ts";
import { type TaskOfSlot, volumeNamed } from "./task-volumes.ts";

/** The stack of a task's service; "" for none. */
export function stackOfTask({ serviceAnnotations }: TaskOfSlot): string {
  return serviceAnnotations?.labels[stackLabel] ?? "";
}

/**
 * Pure: whether the first task is a foreign user of a volume that belongs to `other`'s stack. It decides from the
 * two tasks alone, because nodes do not have the volume's record.
 */
export function isForeignUserOf(task: TaskOfSlot, other: TaskOfSlot, name: string): boolean {
  if (["", stackOfTask(other)].includes(stackOfTask(task))) return false;
  return claimOf(task, name) < claimOf(other, name);
}

// The label counts before the name. Only administrators make services without a stack.
function claimOf(task: TaskOfSlot, name: string): number {
  const stack = stackOfTask(task);
  if (stack === "") return 1;
  const label = volumeNamed(task, name)?.labels[stackLabel];
  return 2 * Number(label === stack) + Number(name.startsWith(`${stack}_`));
}
