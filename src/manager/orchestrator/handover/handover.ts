import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { hasClaim } from "../../../model/claim.ts";
import { exclusiveFilesOf } from "../../../model/database-files.ts";
import { needsAddressOf } from "../../../model/networks/full-subnets.ts";
import { reasonOf } from "../../../model/reasons.ts";
import { preflightIdOf } from "../../../model/task-preflight.ts";
import { atLeast } from "../../../model/task-state.ts";
import type { Action } from "../actions.ts";
import { isUnassigned, observedState, specVersionOf } from "../task-queries.ts";

/**
 * Whether a slot's old task keeps running although it has a successor. Normally it runs until the successor is
 * prepared, or with start-first until the successor runs.
 */
export function keepsOldTaskRunning(old: Task, next: Task, startFirst: boolean): boolean {
  if (old.desiredState !== "RUNNING") return false;
  // After a rollback, `old` has the newer spec version. Unless it is running, it must not hold on to resources.
  if (specVersionOf(old) > specVersionOf(next) && observedState(old) !== "RUNNING") return false;
  // The successor cannot be prepared while `old` holds its resources. So wait for its preflight (`trial`), a dry run
  // of the preparation (decision 0033).
  if (needsResourcesOf(old, next, startFirst)) return !isUnassigned(old) && !next.trial?.passed;
  if (!isPrepared(next)) {
    const needsDiskOfOld = reasonOf(next)?.kind === "needs-disk" && old.nodeId === next.nodeId;
    return !needsDiskOfOld;
  }
  return (
    startsBesideOldTask(next, startFirst) && !isUnassigned(old) && observedState(next) !== "RUNNING"
  );
}

/**
 * Whether a start-first successor must be replaced by a stop-first one. The scheduler does not assign it while the old
 * task has the database's files open, and the old task does not stop before it runs. Such a successor comes from a
 * move, or from a spec that allowed a second writer.
 */
export function mustBecomeStopFirst({ spec }: Service, next: Task): boolean {
  return (
    next.desiredState === "RUNNING" &&
    fitsNowhere(next) &&
    exclusiveFilesOf(spec, next) !== undefined
  );
}

/** Whether the old task can go on serving beside a canary that has taken its slot, so that a rollback finds it running. */
export function staysBesideCanary(old: Task, next: Task): boolean {
  const bothRun = observedState(old) === "RUNNING" && observedState(next) === "RUNNING";
  return bothRun && !old.moving && !old.trafficFailure;
}

/** If the successor needs the old task's resources, requests a preflight: the node prepares it without starting it. */
export function planPreflight(
  old: Task,
  next: Task,
  startFirst: boolean,
  context: { newId(): string },
): Action[] {
  const nodeId = next.nodeId || old.nodeId;
  if (!needsResourcesOf(old, next, startFirst) || next.trial?.nodeId === nodeId) return [];
  const trial = { id: preflightIdOf(next.id, context.newId()), nodeId, passed: false };
  return [{ kind: "setPreflight", taskId: next.id, trial }];
}

/** Whether the node of a live task has its image, secrets, configs and mounts ready. */
export function isPrepared(task: Task): boolean {
  return atLeast(observedState(task), "READY");
}

/** Whether the scheduler has tried to place the task, and found no suitable node. */
export function fitsNowhere({ status }: Task): boolean {
  return status?.state === "PENDING" && status.err !== "";
}

function needsResourcesOf(old: Task, next: Task, startFirst: boolean): boolean {
  // A task with a claim fits nowhere else, and has reserved the capacity of the task that it replaces.
  return hasClaim(next) || (!startsBesideOldTask(next, startFirst) && needsAddressOf(old, next));
}

function startsBesideOldTask(next: Task, startFirst: boolean): boolean {
  return startFirst && next.desiredState !== "READY";
}
