import { stackLabel } from "../validate/annotations.ts";
import { namedVolumesOf, type VolumeOwner } from "./task-volumes.ts";

/** The stack of a task's service; "" for none. */
export function stackOfTask({ serviceAnnotations }: VolumeOwner): string {
  return serviceAnnotations?.labels[stackLabel] ?? "";
}

/** Pure: whether the two tasks alone show that `guest` mounts a volume of `host`'s stack. Nodes know no more. */
export function isGuestOf(guest: VolumeOwner, host: VolumeOwner, name: string): boolean {
  if (["", stackOfTask(host)].includes(stackOfTask(guest))) return false;
  return claimOf(guest, name) < claimOf(host, name);
}

// The label counts before the name. Only administrators make services without a stack.
function claimOf(task: VolumeOwner, name: string): number {
  const stack = stackOfTask(task);
  if (stack === "") return 1;
  const label = namedVolumesOf(task).find((one) => one.name === name)?.labels[stackLabel];
  return 2 * Number(label === stack) + Number(name.startsWith(`${stack}_`));
}
