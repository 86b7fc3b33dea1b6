import type { Task } from "../../../../gen/skep/Task.ts";

/** Why a task has failed. */
export function causeOf({ status }: Task): string {
  if (status?.state === "COMPLETE") return "its command ended with exit code 0";
  return status?.err || status?.message || "it has failed";
}
