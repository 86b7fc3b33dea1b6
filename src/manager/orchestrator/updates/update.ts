import type { Service } from "../../../gen/skep/Service.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import { isNodeFault } from "../../../model/pressure.ts";
import type { Action } from "../actions.ts";
import { fitsNowhere } from "../handover/handover.ts";
import { createTask, type DecisionContext } from "../new-task.ts";
import { nodeFaultRetryAtMs } from "../node-faults.ts";
import { mayRestart } from "../restart-policy.ts";
import { outcomeAtCompletion } from "../revisions/outcome.ts";
import { planRecovery } from "../revisions/recovery.ts";
import { isRunning, type Slot } from "../slots.ts";
import { endedByItself, observedAtMs, specVersionOf } from "../task-queries.ts";
import type { GateVerdict } from "../update-gate.ts";
import {
  activeUpdateConfigOf,
  batchMonitorMsOf,
  failureRatioMax,
  startsBesideOld,
} from "../update-settings.ts";
import {
  awaitsPerson,
  completeUpdate,
  continueUpdate,
  endOwnRollout,
  failUpdate,
  isPaused,
  isUpdating,
  startedAtMs,
} from "../update-status.ts";
import type { Alternation } from "./alternation.ts";
import { heldAfterFailure, heldHandovers } from "./held-handovers.ts";
import { planPause } from "./pause.ts";
import type { Reservation } from "./reserved-slots.ts";
import { inUpdateOrder, reserveSlots } from "./reserved-slots.ts";
import {
  failuresOf,
  isUnschedulable,
  needsUpdate,
  progressOf,
  type TrackedSlot,
} from "./update-progress.ts";

// A slot's live tasks are `clean` (current spec) or `dirty` (due for replacement). Its progress is "waiting"
// (no new task yet), "busy" (the new task does not run yet), "tried" (it has started or failed) or "untouched".

const retryPollMs = 1_000;

export interface UpdatePlan {
  readonly actions: Action[];
  /** The slots whose old task must not stop yet. */
  readonly held?: ReadonlySet<Slot>;
  readonly alternation?: Alternation | undefined;
}

/**
 * Plans the next actions of a rolling update. It keeps no state between calls: the progress of each slot is determined
 * from its tasks, so a new leader can continue. `slots` are the slots that the service keeps, and `mayUpdate` says
 * which of them may get a new task now.
 */
export function planUpdate(
  service: Service,
  slots: readonly Slot[],
  mayUpdate: (slot: Slot) => boolean,
  context: DecisionContext,
): UpdatePlan {
  const { nowMs } = context;
  if (isPaused(service)) return planPause(service, slots, nowMs);
  const config = activeUpdateConfigOf(service);
  const monitorMs = batchMonitorMsOf(service);
  const tracked = slots.map((slot) => ({
    slot,
    progress: progressOf(service, slot, monitorMs),
  }));
  const isActive = isUpdating(service);
  const isDue = ({ slot, progress }: TrackedSlot) => needsUpdate(progress) && mayUpdate(slot);
  // Gates are hooks that can slow down or fail an update, as for a canary, or let it tolerate some broken slots.
  const gates = isActive || tracked.some(isDue) ? (context.gates ?? []) : [];
  const toleratedCount = Math.max(
    0,
    ...gates.map((gate) => gate.toleratedSlots?.(service, slots.length) ?? 0),
  );
  const skipped = slotsToSkip(service, tracked, toleratedCount);
  const awaited = tracked.filter((item) => !skipped.has(item));
  if (!isActive && !awaited.some(isDue)) {
    const leftovers = replaceLeftoverTasks(service, tracked, mayUpdate, 0, context);
    return { actions: [...leftovers, ...planRecovery(service, slots, nowMs)] };
  }

  const failures = isActive ? failuresOf(service, awaited) : [];
  // Skipped slots use up part of the tolerance, and the rest excuses the first failures. A task that was failed for its
  // HTTP responses (only those have a `reason`) is never excused.
  const remainingTolerance = toleratedCount - skipped.size;
  const countedFailures = failures.filter(
    ({ reason }, index) => reason || index >= remainingTolerance,
  );
  const [firstFailure] = countedFailures;
  if (firstFailure !== undefined && config.failureAction !== "CONTINUE_UPDATE") {
    const total = tracked.filter(({ progress }) => progress.kind !== "untouched").length;
    if (countedFailures.length / total > failureRatioMax(service)) {
      const actions = [failUpdate(service, config.failureAction, firstFailure, nowMs)];
      return { actions, held: heldAfterFailure(service, slots, nowMs) };
    }
  }
  const awaitedSlots = awaited.map(({ slot }) => slot);
  let verdict: GateVerdict | undefined;
  for (const gate of gates)
    verdict ??= gate.evaluate?.(service, awaitedSlots, failures.length > 0, nowMs);
  // Reserved slots keep their old tasks until a new task has run long enough to prove the new spec.
  const reservation = reserveSlots(service, awaited, mayUpdate, nowMs);
  const held = heldHandovers(service, awaited, reservation.slots, nowMs);
  if (isActive && verdict?.actions.length) return { actions: [...verdict.actions], held };
  return { actions: advance(service, awaited, { mayUpdate, verdict, reservation }, context), held };
}

/**
 * The slots that the update does not wait for. Only stranded slots qualify, in which nothing runs and the new task has
 * no node. The first `toleratedCount` are always skipped. The others are skipped while another slot is running, unless
 * they only wait for the old task to release a volume.
 */
function slotsToSkip(
  service: Service,
  tracked: readonly TrackedSlot[],
  toleratedCount: number,
): Set<TrackedSlot> {
  const isServing = tracked.some(({ slot }) => isRunning(slot));
  const canSkip = (item: TrackedSlot, index: number) =>
    index < toleratedCount || (isServing && isUnschedulable(service, item));
  return new Set(tracked.filter(isStranded).filter(canSkip));
}

interface Limits {
  mayUpdate(slot: Slot): boolean;
  readonly verdict: GateVerdict | undefined;
  readonly reservation: Reservation;
}

/** Starts updating more slots, or completes the update. */
function advance(
  service: Service,
  tracked: readonly TrackedSlot[],
  { mayUpdate, verdict, reservation }: Limits,
  context: DecisionContext,
): Action[] {
  const { nowMs } = context;
  const isActive = isUpdating(service);
  const actions = continueUpdate(service, isActive, verdict, nowMs);
  if (verdict) actions.push({ kind: "wakeAt", atMs: verdict.atMs });
  if (Number.isFinite(reservation.untilMs))
    actions.push({ kind: "wakeAt", atMs: reservation.untilMs });
  const eligible = tracked.filter(
    (item) => !reservation.slots.has(item.slot) && !isUnschedulable(service, item),
  );
  const waiting = eligible.filter(
    ({ slot, progress }) => progress.kind === "waiting" && mayUpdate(slot),
  );
  const slotsMax = verdict?.slotsMax ?? Number.POSITIVE_INFINITY;
  const steps = updateSlots(service, eligible, waiting, slotsMax, context);
  const startedCount = steps.filter(({ kind }) => kind === "createTask").length;
  actions.push(
    ...steps,
    ...replaceLeftoverTasks(service, eligible, mayUpdate, startedCount, context),
  );
  // Ignore slots that are retrying a tolerated failure. They might never all be idle at once, and can continue after
  // the update completes.
  const isRetrying = ({ progress: { failure } }: TrackedSlot) =>
    failure !== undefined && failure.atMs >= startedAtMs(service);
  const isBusy = tracked.some((item) => item.progress.kind === "busy" && !isRetrying(item));
  const isHeldUp = reservation.awaitsProof || slotsMax !== Number.POSITIVE_INFINITY;
  if (isActive && waiting.length === 0 && !isBusy && !isHeldUp)
    actions.push(finishOrWait(service, tracked, nowMs));
  return actions;
}

/** Whether nothing runs in the slot, and the scheduler has found no node for its new task. */
function isStranded({ slot, progress }: TrackedSlot): boolean {
  return progress.kind === "busy" && !isRunning(slot) && slot.clean.some(fitsNowhere);
}

/** Starts the update of as many waiting slots as `parallelism` and `slotsMax` allow. */
function updateSlots(
  service: Service,
  tracked: readonly TrackedSlot[],
  waiting: readonly TrackedSlot[],
  slotsMax: number,
  context: DecisionContext,
): Action[] {
  const config = activeUpdateConfigOf(service);
  const actions: Action[] = [];
  let freeParallelism = config.parallelism === 0 ? waiting.length : config.parallelism;
  for (const { progress } of tracked) {
    if (progress.kind === "busy") freeParallelism -= 1;
    else if (progress.kind === "tried" && progress.atMs + config.delayMs > context.nowMs) {
      freeParallelism -= 1;
      actions.push({ kind: "wakeAt", atMs: progress.atMs + config.delayMs });
    }
  }
  // A slot whose nodes keep rejecting its task does not hold up the others.
  const startable: TrackedSlot[] = [];
  for (const candidate of waiting) {
    const atMs = nodeFaultRetryAtMs(candidate.slot.tasks, specVersionOf(service));
    if (atMs > context.nowMs) actions.push({ kind: "wakeAt", atMs });
    else startable.push(candidate);
  }
  const count = Math.max(0, Math.min(freeParallelism, slotsMax));
  for (const { slot } of inUpdateOrder(service, startable).slice(0, count)) {
    actions.push(createSuccessor(service, slot, context));
  }
  return actions;
}

/**
 * Creates replacements for old tasks that still run in slots that the update has already handled. There are two cases:
 * a task being moved to another node, and a task whose successor failed. A failed successor is retried under the
 * restart policy, update order and parallelism; `startedCount` slots of that parallelism are already used in this pass.
 */
function replaceLeftoverTasks(
  service: Service,
  tracked: readonly TrackedSlot[],
  mayUpdate: (slot: Slot) => boolean,
  startedCount: number,
  context: DecisionContext,
): Action[] {
  const actions: Action[] = [];
  const busy = tracked.filter(({ progress }) => progress.kind === "busy").length;
  let freeParallelism =
    (activeUpdateConfigOf(service).parallelism || tracked.length) - busy - startedCount;
  for (const { slot, progress } of tracked) {
    if (progress.kind === "waiting" || progress.kind === "busy") continue;
    const lacksSuccessor = slot.dirty.length > 0 && slot.clean.length === 0;
    if (!lacksSuccessor || !mayUpdate(slot)) continue;
    const atMs = retryTimeMs(service, slot);
    if (atMs === undefined) continue;
    if (atMs > context.nowMs) {
      actions.push({ kind: "wakeAt", atMs });
    } else if (!slot.outdated) {
      // The task is only being moved, which is always start-first and not limited by the parallelism.
      actions.push(createTask(service, slot.key, "RUNNING", context, slot.tasks));
    } else if (freeParallelism <= 0) {
      // Poll: once the update is over, a change in a busy slot does not trigger reconciliation of the others.
      actions.push({ kind: "wakeAt", atMs: context.nowMs + retryPollMs });
    } else {
      freeParallelism -= 1;
      actions.push(createSuccessor(service, slot, context));
    }
  }
  return actions;
}

/** When the slot may get another task of the current spec: 0 for now, undefined for never. */
function retryTimeMs(service: Service, slot: Slot): number | undefined {
  const last = slot.tasks.findLast((task) => specVersionOf(task) === specVersionOf(service));
  if (last === undefined || !endedByItself(last)) return 0;
  if (isNodeFault(last)) return nodeFaultRetryAtMs(slot.tasks, specVersionOf(service));
  // The failure was before the update started or was resumed.
  if (observedAtMs(last) < startedAtMs(service)) return 0;
  if (!mayRestart(last, slot.tasks)) return undefined;
  return observedAtMs(last) + restartPolicyOf(last.spec).delayMs;
}

// `superviseSlot` stops the old task once the new one is prepared or running.
function createSuccessor(service: Service, slot: Slot, context: DecisionContext): Action {
  const desired = startsBesideOld(service) ? "RUNNING" : "READY";
  return createTask(service, slot.key, desired, context, slot.tasks);
}

/** Completes the update once the monitor period of its last batch has passed. */
function finishOrWait(service: Service, tracked: readonly TrackedSlot[], nowMs: number): Action {
  let lastMs = startedAtMs(service);
  for (const { progress } of tracked) {
    if (progress.kind === "tried") lastMs = Math.max(lastMs, progress.atMs);
  }
  const monitorMs = batchMonitorMsOf(service);
  if (nowMs < lastMs + monitorMs) return { kind: "wakeAt", atMs: lastMs + monitorMs };
  if (awaitsPerson(service)) return endOwnRollout(service, nowMs);
  const outcome = outcomeAtCompletion(
    service,
    tracked.map(({ slot }) => slot),
    nowMs,
  );
  return { ...completeUpdate(service, nowMs), outcome };
}
