import type { Task } from "../../../gen/skep/Task.ts";
import { hasClaim } from "../../../model/claim.ts";
import { needsAddressOf } from "../../../model/networks/full-subnets.ts";
import { isUnassigned, observedState } from "../task-facts.ts";

/**
 * Whether a slot's old task keeps running although it has a successor. It runs until the successor is scheduled, or
 * with start-first until the successor runs. It stops earlier if it holds a resource that the successor needs (decision
 * 0033).
 */
export function keepsPlace(old: Task, next: Task, startFirst: boolean): boolean {
  if (old.desiredState !== "RUNNING" || hasClaim(next)) return false;
  if (isUnassigned(old)) return fitsNowhere(next);
  const overlaps = startFirst && next.desiredState !== "READY";
  if (isUnassigned(next)) return overlaps || !needsAddressOf(old, next);
  return overlaps && observedState(old) === "RUNNING" && observedState(next) !== "RUNNING";
}

/** Whether the scheduler has looked for a place for the task, and has found none. */
export function fitsNowhere({ status }: Task): boolean {
  return status?.state === "PENDING" && status.err !== "";
}
