import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import { awaitsFallback } from "../../../model/specs/spec-history.ts";
import { constraintsAllow } from "../../../model/volumes/allowed-nodes.ts";
import type { Action } from "../actions.ts";
import { createContainerMatcher, isTaskDirty } from "../dirty.ts";
import { fitsNowhere } from "../handover/handover.ts";
import { createTask, type DecisionContext } from "../new-task.ts";
import { isAttempt, mayRestart } from "../restart-policy.ts";
import { mayReturnToPrevious } from "../revisions/recovery.ts";
import {
  earliestOldProofMs,
  earliestProofMs,
  hasCrashed,
  provingMaxMs,
  runTimeMs,
} from "../revisions/slot-health.ts";
import { isOccupied, type Slot } from "../slots.ts";
import {
  createdAtMs,
  endedByItself,
  hasEnded,
  hasStarted,
  isOnDownNode,
  type NodeLookup,
  observedAtMs,
  observedState,
  specVersionOf,
} from "../task-queries.ts";
import { activeUpdateConfigOf } from "../update-settings.ts";
import {
  hasFailedOnResponses,
  isPausedByFailure,
  isRollback,
  startedAtMs,
} from "../update-status.ts";
import { createPreviousTask } from "./old-tasks.ts";
import { fallbackOf } from "./stand-in.ts";

// An update or rollback that a failure has paused has two revisions: the current one, and the one in `previousSpec`. A
// crash does not show whether a revision or its dependency is at fault, so a slot whose revision works nowhere tries the
// other one next (decision 0211).

/** What the slots of a paused service must know about each other. */
export interface Alternation {
  /** Whether a task of the current revision has passed the monitor period, and still runs. */
  readonly worksCurrent: boolean;
  /** The same for the tasks of earlier revisions. */
  readonly worksOld: boolean;
  /** Whether the previous revision may start after the current one has. */
  readonly mayReturn: boolean;
}

/** Undefined unless a failure has paused the service, and also while `planFallback` is about to abandon its rollback. */
export function alternationOf(
  service: Service,
  slots: readonly Slot[],
  nowMs: number,
): Alternation | undefined {
  if (!isPausedByFailure(service) || awaitsFallback(service)) return undefined;
  return {
    worksCurrent: earliestProofMs(service, slots, nowMs) <= nowMs,
    worksOld: earliestOldProofMs(service, slots, nowMs) <= nowMs,
    mayReturn: mayReturnToPrevious(service),
  };
}

/**
 * Plans the slot's next task if it is the other revision's turn. Returns undefined to leave the slot to `planStandIn`
 * and the restart policy.
 */
export function planTurn(
  service: Service,
  slot: Slot,
  alternation: Alternation | undefined,
  nodes: NodeLookup,
  context: DecisionContext,
): Action[] | undefined {
  const last = alternation && newestOf(slot.tasks);
  if (!alternation || !last) return undefined;
  // An old task that fits on no node never ends, so it loses its turn while it is still live.
  const isStuck = alternation.mayReturn && fitsNowhere(last) && slot.clean.length === 0;
  if (isOccupied(slot) && !isStuck) return undefined;
  const turn = nextTurn(service, slot, last, alternation, nodes);
  if (turn === undefined || (isStuck && turn === "previous")) return undefined;
  const isStopping = (task: Task) => task !== last && !hasEnded(task) && !isOnDownNode(task, nodes);
  if (!isStuck && !hasEnded(last) && !isOnDownNode(last, nodes)) return [];
  if (slot.tasks.some(isStopping)) return [];
  // A task of the current revision is prepared during the restart delay. If it is not ready by then, `planStandIn`
  // restarts the old task.
  const waits = isStuck || (turn === "previous" && endedByItself(last));
  const atMs = waits ? observedAtMs(last) + restartPolicyOf(last.spec).delayMs : 0;
  if (atMs > context.nowMs) return [{ kind: "wakeAt", atMs }];
  return [
    turn === "current"
      ? createTask(service, slot.key, "READY", context, slot.tasks)
      : createPreviousTask(service, slot.key, context, slot.tasks),
  ];
}

/** The tasks from which `planTurn` tells whose turn it is. The reaper would prune them first, as their version is older. */
export function neededForAlternation(service: Service, { tasks }: Slot): Task[] {
  if (!isPausedByFailure(service)) return [];
  const { maxAttempts } = restartPolicyOf(service.previousSpec?.task ?? null);
  return previousTasksOf(service, tasks).slice(-maxAttempts - 1);
}

function nextTurn(
  service: Service,
  slot: Slot,
  last: Task,
  { worksCurrent, worksOld, mayReturn }: Alternation,
  nodes: NodeLookup,
): "current" | "previous" | undefined {
  const hasLostTurn = fitsNowhere(last) || isFailedRetry(service, last);
  const mayTryPrevious = mayReturn && mayStartPrevious(service, slot, nodes);
  if (isTaskDirty(service, last, nodes)) {
    // If the old revision cannot return, start the current one only where it has had the data already. That it runs in
    // another slot proves nothing, since it may only be waiting for its database.
    const isSafe = mayReturn || hasStartedCurrent(service, slot);
    const mayRisk = isSafe && !hasFailedOnResponses(service);
    if (hasLostTurn && !worksOld && mayRisk && mayStartCurrent(service, slot)) return "current";
    // `planStandIn` restarts an old task, unless the current revision has started before it.
    return mayTryPrevious && fallbackOf(service, slot) === undefined ? "previous" : undefined;
  }
  // `planStandIn` restarts the previous revision too, if the current one has never started.
  const restarted = fallbackOf(service, slot);
  if (restarted && previousTasksOf(service, [restarted]).length > 0) return undefined;
  // The slot in which an update has failed keeps trying the current revision while old tasks serve.
  const hasAlternated = previousTasksOf(service, slot.tasks).some((task) =>
    wasCreatedInRollout(service, task),
  );
  const keepsTrying = worksOld && !hasAlternated && !isRollback(service);
  const isPreviousDue = hasLostTurn && !worksCurrent && !keepsTrying;
  return isPreviousDue && mayTryPrevious ? "previous" : undefined;
}

function hasStartedCurrent({ spec }: Service, { tasks }: Slot): boolean {
  return tasks
    .filter(createContainerMatcher(spec))
    .some((task) => hasStarted(task) || observedState(task) === "FAILED");
}

function mayStartCurrent(service: Service, { tasks }: Slot): boolean {
  const last = tasks.findLast((task) => specVersionOf(task) === specVersionOf(service));
  return last === undefined || !endedByItself(last) || mayRestart(last, tasks);
}

// Without a task to go by, only a spec that always restarts is started, so that a one-shot command never runs again.
function mayStartPrevious(service: Service, { key, tasks }: Slot, nodes: NodeLookup): boolean {
  const spec = service.previousSpec?.task ?? null;
  if (key.nodeId !== "" && !constraintsAllow(spec, nodes.get(key.nodeId))) return false;
  const last = previousTasksOf(service, tasks).at(-1);
  return last ? mayRestart(last, tasks) : restartPolicyOf(spec).condition === "RESTART_ANY";
}

/** Whether the task was started during this rollout, and crashed soon. A task that had worked gets a plain restart. */
function isFailedRetry(service: Service, task: Task): boolean {
  const { monitorMs } = activeUpdateConfigOf(service);
  return (
    wasCreatedInRollout(service, task) &&
    isAttempt(task) &&
    hasCrashed(service, task, monitorMs) &&
    runTimeMs(task, 0) < Math.max(monitorMs, provingMaxMs)
  );
}

function wasCreatedInRollout(service: Service, task: Task): boolean {
  return createdAtMs(task) >= startedAtMs(service);
}

function previousTasksOf({ previousSpec }: Service, tasks: readonly Task[]): Task[] {
  return tasks.filter(createContainerMatcher(previousSpec));
}

// A slot's tasks are sorted by their spec versions first, so the last one need not be the newest.
function newestOf(tasks: readonly Task[]): Task | undefined {
  return tasks.toSorted((a, b) => createdAtMs(a) - createdAtMs(b)).at(-1);
}
