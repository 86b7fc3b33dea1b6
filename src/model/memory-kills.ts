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
