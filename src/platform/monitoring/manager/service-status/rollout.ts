import { isPull } from "../../../../api/syntax/reasons/kinds.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { isTaskDirty } from "../../../../manager/orchestrator/dirty.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import { hasFailed } from "../../../../manager/orchestrator/restart-policy.ts";
import { isCompleted, isRunning, type Slot } from "../../../../manager/orchestrator/slots.ts";
import {
  createdAtMs,
  endedByItself,
  hasEnded,
  observedAtMs,
  observedState,
  runningAtMs,
  specVersionOf,
} from "../../../../manager/orchestrator/task-queries.ts";
import { restartPolicyOf } from "../../../../model/defaults.ts";
import { slowStartAllowanceMs, slowStartMs } from "../../../../model/health-time.ts";
import { isNodeFault } from "../../../../model/pressure.ts";
import { waitReasonOf } from "../../../../model/reasons.ts";
import { isRouted } from "../../../../model/routes/service-routes.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { currentRevisionOf } from "../../../../model/specs/revisions.ts";
import { servesUnreachable } from "../../../../model/unreachable.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { withVolumeNote } from "./volume-notes.ts";

/**
 * With unlimited restarts, a slot counts as failed after this many attempts spanning at least `crashingMs`. A program
 * may crash a few times while its database starts.
 */
export const attemptsMax = 3;
const crashingMs = 20_000;

/** How far the rollout of a service's current spec has come. */
export interface Rollout {
  readonly wanted: number;
  /** Slots that run the spec or have completed. For a job, only completed slots count. */
  readonly ready: number;
  readonly completed: number;
  /** Whether a task of the spec runs or has completed. */
  readonly hasStarted: boolean;
  /** When the newest running task started, or 0 if there is none. */
  readonly upAtMs: number;
  /** The last task of a slot that will not be restarted, or that keeps failing. */
  readonly failed: Task | undefined;
  /** Whether a task of the spec has failed, even if another one runs now. */
  readonly hasCrashed: boolean;
  /** The last task of a slot that has not completed and will not be restarted. */
  readonly givenUp: Task | undefined;
  /** The task that best explains why the service is not ready. */
  readonly troubled: Task | undefined;
}

/** Only considers tasks of the current spec, or of a job's current run, which began at `sinceMs`. */
export function rolloutOf(
  view: StoreView,
  service: Service,
  { slots, wanted }: { readonly slots: readonly Slot[]; readonly wanted: number },
  sinceMs: number,
): Rollout {
  const isDone = (slot: Slot) => (isJob(service) ? isCompleted(slot) : hasCompleted(service, slot));
  const uncompleted = slots.filter((slot) => !isDone(slot));
  // An up-to-date task on a down node counts while its host still serves.
  const isStillServing = (task: Task) =>
    servesUnreachable(view, task) && !isTaskDirty(service, task, nodesOf(view));
  const up = uncompleted.filter(
    (slot) => (isRunning(slot) || slot.tasks.some(isStillServing)) && !slot.outdated,
  );
  const completed = slots.length - uncompleted.length;
  const notReady = isJob(service) ? uncompleted : uncompleted.filter((slot) => !up.includes(slot));
  const withoutFailures = slots.filter(
    (slot) => isDone(slot) || failuresOf(service, slot).length === 0,
  );
  const blockedTasks = uncompleted
    .flatMap(({ clean: upToDateTasks }) => upToDateTasks)
    .map((task) => withVolumeNote(view, task))
    .filter(({ status }) => status?.err && status.state !== "RUNNING");
  return {
    wanted,
    ready: slots.length - notReady.length,
    completed,
    hasStarted: wanted === 0 || up.length + completed > 0,
    upAtMs: latestTimeOf(
      up.flatMap(({ clean: upToDateTasks }) => upToDateTasks),
      (task) => runningAtMs(task) ?? 0,
    ),
    failed: notReady.map((slot) => failedTaskOf(service, slot, sinceMs)).find(Boolean),
    hasCrashed: withoutFailures.length < slots.length,
    // A slot is `finished` if it has no live task, and its restart policy allows no new one.
    givenUp: notReady.find(({ finished }) => finished)?.tasks.at(-1),
    troubled:
      blockedTasks.find((task) => !isPull(waitReasonOf(task))) ??
      notReady.map((slot) => failuresOf(service, slot).at(-1)).find(Boolean) ??
      blockedTasks[0],
  };
}

function failedTaskOf(service: Service, slot: Slot, sinceMs: number): Task | undefined {
  if (slot.finished) return slot.tasks.at(-1);
  const failures = failuresOf(service, slot);
  const [first, last] = [failures[0], failures.at(-1)];
  if (first === undefined || last === undefined) return undefined;
  // Give up on a task that failed despite a long start period, since that doubles with each attempt.
  if (last.startPeriodMs && !last.status?.runningAt && slowStartMs(last) >= slowStartAllowanceMs)
    return last;
  // With limited attempts, the restart policy decides when to give up.
  if (restartPolicyOf(last.spec).maxAttempts > 0 || failures.length < attemptsMax) return undefined;
  // The history of a slot is short, so its first failure may be gone.
  const firstMs = Math.min(createdAtMs(first), sinceMs);
  return observedAtMs(last) - firstMs >= crashingMs ? last : undefined;
}

/** The tasks of the current spec that exited on their own, excluding node faults. */
export function failuresOf(service: Service, { tasks }: Slot): Task[] {
  return tasks.filter(
    (task) =>
      specVersionOf(task) === specVersionOf(service) && endedByItself(task) && !isNodeFault(task),
  );
}

// A periodic service also counts as completed between its runs.
function hasCompleted(service: Service, { tasks, clean: upToDateTasks, finished }: Slot): boolean {
  const last = tasks.findLast(hasEnded);
  if (last === undefined || observedState(last) !== "COMPLETE") return false;
  // A new service that keeps exiting is more likely a mistake, which its first deploy reports.
  const isExpected =
    service.previousSpec !== null &&
    currentRevisionOf(service).expectsExit &&
    !isRouted(service.spec);
  if (hasFailed(last) && !isExpected) return false;
  if (finished) return last === tasks.at(-1);
  return (
    specVersionOf(last) === specVersionOf(service) &&
    restartPolicyOf(last.spec).condition === "RESTART_ANY" &&
    upToDateTasks.every(({ desiredState }) => desiredState === "READY")
  );
}

/** The maximum time among the items, or 0 if there are none. */
export function latestTimeOf<T>(items: readonly T[], timeOf: (item: T) => number): number {
  return items.reduce((atMs, item) => Math.max(atMs, timeOf(item)), 0);
}
