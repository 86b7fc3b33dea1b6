import type { ErrorReason, UpdateReasonInfo } from "./kinds.ts";

// dockerd reports reasons only as English text, and among the clients only this file parses that text.

const refusals: readonly [ErrorReason, RegExp][] = [
  ["unknown-route", /^page not found/],
  ["unknown-filter", /invalid filter/i],
  ["no-address", /could not (find the system's|choose an) IP address/],
  ["out-of-date", /out of sequence/],
  ["in-use", /in use/],
];

/** Infers the reason of an API error that has no structured reason. */
export function errorReasonFromText(message: string): ErrorReason | undefined {
  return refusals.find(([, pattern]) => pattern.test(message))?.[0];
}

/** Finds the task whose failure has paused or rolled back an update. */
export function updateFailureFromText(message: string): UpdateReasonInfo | undefined {
  const taskId = /failure or early termination of task (\w+)/.exec(message)?.[1];
  return taskId === undefined ? undefined : { kind: "task-failed", taskId, detail: "" };
}
