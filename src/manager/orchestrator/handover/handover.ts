import type { Task } from "../../../gen/skep/Task.ts";
import { hasClaim } from "../../../model/claim.ts";
import { needsAddressOf } from "../../../model/networks/full-subnets.ts";
import { reasonOf } from "../../../model/reasons.ts";
import { atLeast } from "../../../model/task-state.ts";
import { trialIdOf } from "../../../model/trial.ts";
import type { Action } from "../actions.ts";
import { isUnassigned, observedState, specVersionOf } from "../task-facts.ts";

/**
 * Whether a slot's old task keeps running although it has a successor. It runs until the successor is prepared, or with
 * start-first until the successor runs. If it holds a resource that the successor needs, it runs until the successor
 * has passed its trial (decision 0033). One whose files leave no room to prepare the successor stops at once.
 */
export function keepsPlace(old: Task, next: Task, startFirst: boolean): boolean {
  if (old.desiredState !== "RUNNING") return false;
  // After a rollback, the task of the undone spec is the younger one. It must not block a place that it does not use.
  if (specVersionOf(old) > specVersionOf(next) && observedState(old) !== "RUNNING") return false;
  if (needsPlaceOf(old, next, startFirst)) return !isUnassigned(old) && !next.trial?.passed;
  if (!isPrepared(next)) return reasonOf(next)?.kind !== "needs-disk" || old.nodeId !== next.nodeId;
  return overlaps(next, startFirst) && !isUnassigned(old) && observedState(next) !== "RUNNING";
}

/** Whether the old task can go on serving beside a canary that has taken its slot, so that a rollback finds it running. */
export function staysBesideCanary(old: Task, next: Task): boolean {
  const bothRun = observedState(old) === "RUNNING" && observedState(next) === "RUNNING";
  return bothRun && !old.moving && !old.trafficFailure;
}

/** Asks the node whose place the successor needs whether it can prepare it. */
export function planTrial(
  old: Task,
  next: Task,
  startFirst: boolean,
  context: { newId(): string },
): Action[] {
  const nodeId = next.nodeId || old.nodeId;
  if (!needsPlaceOf(old, next, startFirst) || next.trial?.nodeId === nodeId) return [];
  const trial = { id: trialIdOf(next.id, context.newId()), nodeId, passed: false };
  return [{ kind: "setTrial", taskId: next.id, trial }];
}

/** Whether the node of a live task has its image, secrets, configs and mounts ready. */
export function isPrepared(task: Task): boolean {
  return atLeast(observedState(task), "READY");
}

/** Whether the scheduler has looked for a place for the task, and has found none. */
export function fitsNowhere({ status }: Task): boolean {
  return status?.state === "PENDING" && status.err !== "";
}

function needsPlaceOf(old: Task, next: Task, startFirst: boolean): boolean {
  return hasClaim(next) || (!overlaps(next, startFirst) && needsAddressOf(old, next));
}

function overlaps(next: Task, startFirst: boolean): boolean {
  return startFirst && next.desiredState !== "READY";
}
