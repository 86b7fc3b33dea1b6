import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import { isFencedByHandover } from "../../../model/handover/fencing.ts";
import { isJob } from "../../../model/service-mode.ts";
import { isRolledOut, revisionHistoryOf } from "../../../model/specs/revisions.ts";
import {
  sameContainer,
  sameEndpoint,
  sameRuntimeSpec,
  sameTaskRequirements,
} from "../../../model/specs/same-specs.ts";
import { timestampMs } from "../../../model/time.ts";
import type { Action } from "../actions.ts";
import { haveSameSpec } from "../dirty.ts";
import { fitsNowhere, isPrepared, keepsOldTaskRunning } from "../handover/handover.ts";
import type { DecisionContext } from "../new-task.ts";
import { mayRestart } from "../restart-policy.ts";
import { isOutdatedByData } from "../revisions/has-served.ts";
import type { Slot } from "../slots.ts";
import {
  createdAtMs,
  endedByItself,
  hasEnded,
  hasStarted,
  isOnDownNode,
  isOnDrainedNode,
  isOnLostNode,
  type NodeLookup,
  observedAtMs,
  observedState,
  runningAtMs,
  specVersionOf,
  stopTask,
} from "../task-queries.ts";
import { isStartFirst } from "../update-settings.ts";
import { isPaused, isRollback, isUpdating } from "../update-status.ts";
import { createCopy } from "./old-tasks.ts";

/** The time that the scheduler gets to use a node which has just accepted an older state. */
const rejoinMs = 10_000;

/**
 * Returns the old task whose spec the slot falls back to until a newer spec takes over: the last one that was started.
 * With stop-first there is no fallback once a newer spec has started, because it may have migrated the data.
 */
export function fallbackOf(service: Service, slot: Slot): Task | undefined {
  const version = specVersionOf(service);
  if (isJob(service) || slot.tasks.every((task) => specVersionOf(task) === version))
    return undefined;
  const startFirst = isStartFirst(service);
  const started = slot.tasks.findLast(
    (task) => runningAtMs(task) !== undefined || (!startFirst && wasStarted(task)),
  );
  if (started === undefined || specVersionOf(started) === version) return undefined;
  if (wasReplacedWhileStopped(service, started)) return undefined;
  const hasSamePorts =
    started.endpoint === null || sameEndpoint(started.endpoint.spec, service.spec?.endpoint);
  if (hasSamePorts && sameTaskRequirements(started.spec, service.spec?.task)) return undefined;
  const last = slot.tasks.findLast((task) => specVersionOf(task) === specVersionOf(started));
  // For a global service, a node that missed several updates must not fall back to the stale spec that it last ran.
  const lastWriteIndex = last?.meta?.version?.index ?? 0;
  const isStale =
    slot.key.nodeId !== "" && lastWriteIndex < (service.previousSpecVersion?.index ?? 0);
  if (last === undefined || (hasEnded(last) && isStale)) return undefined;
  // A fenced task would write to data that the service has handed over to another service.
  return mayRestart(last, slot.tasks) && !isFencedByHandover(service, last) ? last : undefined;
}

/**
 * Plans a stand-in: a restart of the slot's old task with its old spec and restart policy. This applies if the
 * successor failed before taking over, is unschedulable or is still being prepared, or if a paused update has not
 * reached the slot. Without it, a stuck update would lose a replica with each crash or lost node. Returns undefined if
 * no stand-in is needed. `slots` are all those of the service.
 */
export function planStandIn(
  service: Service,
  slot: Slot,
  nodes: NodeLookup,
  context: DecisionContext,
  slots: readonly Slot[] = [slot],
): Action[] | undefined {
  // A slot's live tasks are `dirty` (due for replacement) or `clean` (successors with the current spec).
  if (slot.dirty.length > 0 || slot.clean.some(isPrepared)) return undefined;
  const old = fallbackOf(service, slot);
  if (old === undefined || isObsolete(service, slot, old)) return undefined;
  if (isOutdatedByData(service, old.spec, slots, context.nowMs)) return undefined;
  const isOldLost = endedByItself(old) || isOnLostNode(old, nodes);
  const hasSuccessorFailed = slot.tasks.some(
    (task) => specVersionOf(task) > specVersionOf(old) && endedByItself(task),
  );
  const [next] = slot.clean;
  const isUpdateInProgress = isUpdating(service) || isPaused(service);
  const isUpdatePaused = service.updateStatus?.state === "UPDATE_PAUSED";
  const isAwaitingUpdate = next === undefined ? isUpdatePaused : isUpdateInProgress;
  if (!hasSuccessorFailed && !isAwaitingUpdate) return undefined;
  const isNextPreparing = next !== undefined && !fitsNowhere(next);
  // The old task was stopped on purpose, and the update is proceeding normally.
  if (isNextPreparing && !isOldLost) return undefined;
  if (next !== undefined && !canRunBeside(service, old, next)) return undefined;
  // A successor that is already allowed to run would overlap with the stand-in, violating stop-first.
  if (next?.desiredState === "RUNNING" && !isStartFirst(service)) return undefined;
  const isOldStillStopping = !hasEnded(old) && !isOnDownNode(old, nodes);
  if (isOldStillStopping) return [];
  // Such a node reports the end of a task that a lost history has replaced, before the successor is placed there.
  const isRejoining = nodes.get(old.nodeId)?.history?.state === "HISTORY_ACCEPTED";
  const placedByMs = observedAtMs(old) + rejoinMs;
  if (isRejoining && placedByMs > context.nowMs) return [{ kind: "wakeAt", atMs: placedByMs }];
  // Also apply the restart delay while the successor is being prepared, since most become ready within that time.
  const waits = endedByItself(old) || isNextPreparing;
  const sinceMs = endedByItself(old) ? observedAtMs(old) : createdAtMs(next ?? old);
  const atMs = waits ? sinceMs + restartPolicyOf(old.spec).delayMs : 0;
  if (atMs > context.nowMs) return [{ kind: "wakeAt", atMs }];
  return [createCopy(service, slot, old, context)];
}

/** Stops the old tasks that have yet to start, once a newer image has served their data. */
export function stopOutdatedTasks(
  service: Service,
  slot: Slot,
  nowMs: number,
  slots: readonly Slot[] = [slot],
): Action[] {
  return slot.dirty
    .filter((task) => !hasStarted(task) && isOutdatedByData(service, task.spec, slots, nowMs))
    .map(stopTask);
}

/**
 * Moves a start-first task off a drained node with its own spec, while an update is paused or has not reached its slot.
 * Returns undefined for any other slot.
 */
export function planMoveInUpdate(
  service: Service,
  slot: Slot,
  nodes: NodeLookup,
  context: DecisionContext,
): Action[] | undefined {
  const [leaving, copy] = slot.dirty;
  if (!leaving?.moving || slot.clean.length > 0 || !isOnDrainedNode(leaving, nodes))
    return undefined;
  const isWaitingForUpdate = isPaused(service) || (isUpdating(service) && slot.outdated);
  if (!isWaitingForUpdate) return undefined;
  if (copy === undefined) return [createCopy(service, slot, leaving, context)];
  if (!haveSameSpec(leaving, copy)) return undefined;
  return observedState(copy) === "RUNNING" ? [stopTask(leaving)] : [];
}

/** Whether the spec of an outdated task must not start again, because it has failed or a later one is stable. */
export function isObsolete(service: Service, slot: Slot, old: Task): boolean {
  const { specHistory, previousSpec, previousSpecVersion } = service;
  if (!specHistory) return false;
  const isSuccessorUnschedulable = slot.clean.some(fitsNowhere);
  // A rollback without a `fallback` spec is leaving a spec that has failed.
  if (isRollback(service)) return !specHistory.fallback && isSuccessorUnschedulable;
  const { revisions, previous, isRestart } = revisionHistoryOf(service);
  if (isRolledOut(service)) {
    if (!isUpdating(service) && !isPaused(service)) return isSuccessorUnschedulable;
    if (isRestart) return !sameContainer(old.spec, service.spec?.task);
  }
  const predatesStableSpec =
    revisions.find(({ number }) => number === previous)?.outcome === "REVISION_COMPLETED" &&
    specVersionOf(old) < (previousSpecVersion?.index ?? 0);
  return predatesStableSpec && !sameContainer(old.spec, previousSpec?.task);
}

// A spec changed while the service was stopped has no update monitoring it. A stand-in would mask its failure forever.
function wasReplacedWhileStopped(
  { startedAt, specHistory, updateStatus }: Service,
  old: Task,
): boolean {
  if (!startedAt || !specHistory || updateStatus) return false;
  return Math.max(timestampMs(specHistory.since), createdAtMs(old)) < timestampMs(startedAt);
}

/**
 * Whether `superviseSlot` would keep both a new copy of `old` and the successor. If it stopped one of them, the next
 * pass would create another copy, without end.
 */
function canRunBeside(service: Service, old: Task, next: Task): boolean {
  const isSameLogin = old.spec?.container?.registryAuth === next.spec?.container?.registryAuth;
  // Once it has a node, such a copy may count as a second successor. It would be prepared no sooner, either.
  if (!fitsNowhere(next) && isSameLogin && sameRuntimeSpec(old.spec, next.spec)) return false;
  const copy: Task = { ...old, desiredState: "RUNNING", nodeId: "", status: null };
  return keepsOldTaskRunning(copy, next, isStartFirst(service));
}

// A task that ends quickly is never seen running.
function wasStarted(task: Task): boolean {
  return endedByItself(task) && observedState(task) !== "REJECTED";
}
