import { formatMemory } from "../base/size.ts";
import type { Failure } from "../gen/skep/Failure.ts";
import type { Task } from "../gen/skep/Task.ts";
import type { TaskSpec } from "../gen/skep/TaskSpec.ts";
import type { TaskStatus } from "../gen/skep/TaskStatus.ts";

/** So many kills in a series are a problem. */
export const repeatedKills = 3;

/** How many processes of the task the kernel has killed for memory. */
export function killsOf({ status }: Pick<Task, "status">): number {
  return status?.memoryKills ?? 0;
}

/** The status with so many kills, unless it has more. */
export function withKills(status: TaskStatus, memoryKills: number): TaskStatus {
  if (memoryKills <= killsOf({ status })) return status;
  return { ...status, memoryKills, _memoryKills: "memoryKills" };
}

/** In bytes; 0 without a limit. */
export function memoryLimitOf(spec: TaskSpec | null | undefined): number {
  return spec?.resources?.limits?.memoryBytes ?? 0;
}

/** What a task with this limit can have run into. The kernel does not say whether it was the limit or the host. */
export function limitText(limitBytes: number): string {
  return limitBytes > 0
    ? `its limit is ${formatMemory(limitBytes)}`
    : "it has no limit, so its host ran short";
}

/** Tells the records of a service's failures apart. A task has one for its end, and any number for kills. */
export function failureKey({ taskId, isKill, memoryKills }: Failure): string {
  return isKill ? `${taskId}/${memoryKills}` : taskId;
}
