import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { restartPolicyOf } from "../../model/defaults.ts";
import { scheduleOf } from "../../model/job-schedule.ts";
import { isNodeFault } from "../../model/pressure.ts";
import { isGlobal, isGlobalJob, isJob } from "../../model/service-mode.ts";
import type { StoreView } from "../../store/store-view.ts";
import { isPullNote } from "../../syntax/pull-note.ts";
import { eligibleNodes, isPaused } from "../orchestrator/modes/global.ts";
import { ofIteration } from "../orchestrator/modes/replicated-job.ts";
import { nodesOf } from "../orchestrator/service-reconciler.ts";
import { isCompleted, isRunning, type Slot, slotKeysOf, slotsOf } from "../orchestrator/slots.ts";
import {
  createdAtMs,
  endedByItself,
  observedAtMs,
  observedState,
  runningAtMs,
  specVersionOf,
} from "../orchestrator/task-facts.ts";

/**
 * A slot that is restarted without limit has failed after so many attempts, over at least this time. A program may
 * crash a few times while its database starts.
 */
const attemptsMax = 3;
const crashingMs = 20_000;

/** How far the tasks of a service are with its present spec. */
export interface Standing {
  readonly wanted: number;
  /** Slots that run the spec or have completed. For a job only the latter count. */
  readonly ready: number;
  readonly completed: number;
  /** Whether a task of the spec runs or has completed. */
  readonly hasStarted: boolean;
  /** When the last of the running tasks began to run; 0 without any. */
  readonly upAtMs: number;
  /** When a task last got further. Restarts after failures do not count. */
  readonly movedAtMs: number;
  /** The last task of a slot that gets no further one, or whose tasks keep failing. */
  readonly failed: Task | undefined;
  /** Whether a task of the spec has failed, even if another one runs now. */
  readonly hasCrashed: boolean;
  /** Whether a slot gets no further task, although it has not completed. */
  readonly hasGivenUp: boolean;
  /** The task that says most about why the service is not ready. */
  readonly troubled: Task | undefined;
}

/** Pure: looks only at the tasks of the service's present spec, and of a job's present run, which began at `sinceMs`. */
export function standingOf(
  view: StoreView,
  service: Service,
  sinceMs = Number.POSITIVE_INFINITY,
): Standing {
  const { slots, wanted } = wantedSlots(view, service);
  const isDone = (slot: Slot) =>
    isJob(service) ? isCompleted(slot) : slot.finished && hasCompleted(slot.tasks.at(-1));
  const open = slots.filter((slot) => !isDone(slot));
  const up = open.filter((slot) => isRunning(slot) && !slot.outdated);
  const completed = slots.length - open.length;
  const behind = isJob(service) ? open : open.filter((slot) => !up.includes(slot));
  const calm = slots.filter((slot) => isDone(slot) || failuresOf(service, slot).length === 0);
  const notes = behind.flatMap(({ clean }) => clean).filter(({ status }) => status?.err);
  return {
    wanted,
    ready: slots.length - behind.length,
    completed,
    hasStarted: wanted === 0 || up.length + completed > 0,
    upAtMs: latest(
      up.flatMap(({ clean }) => clean),
      (task) => runningAtMs(task) ?? 0,
    ),
    movedAtMs: latest(
      calm.flatMap(({ tasks }) => tasks.slice(-1)),
      observedAtMs,
    ),
    failed: behind.map((slot) => failedTaskOf(service, slot, sinceMs)).find(Boolean),
    hasCrashed: calm.length < slots.length,
    hasGivenUp: behind.some(({ finished }) => finished),
    troubled:
      notes.find(({ status }) => !isPullNote(status?.err)) ??
      behind.map((slot) => failuresOf(service, slot).at(-1)).find(Boolean) ??
      notes[0],
  };
}

/** Pure: whether a service has ended with exit code 0 like a script, and is not restarted. */
export function hasRunToEnd(view: StoreView, service: Service): boolean {
  if (isJob(service) || restartPolicyOf(service.spec?.task ?? null).condition === "RESTART_ANY")
    return false;
  const { completed, wanted } = standingOf(view, service);
  return wanted > 0 && completed >= wanted;
}

/** Pure: whether none of the service's tasks runs or is about to. */
export function isAtRest(view: StoreView, service: Service): boolean {
  return wantedSlots(view, service).slots.every(({ finished }) => finished);
}

function wantedSlots(view: StoreView, service: Service): { slots: Slot[]; wanted: number } {
  // A deploy does not start a job that has a schedule.
  if (scheduleOf(service) !== undefined) return { slots: [], wanted: 0 };
  const nodes = nodesOf(view);
  const all = view.tasksOfService(service.id);
  const tasks = isJob(service) ? ofIteration(service, all).current : all;
  const slots = slotsOf(service, tasks, nodes, slotKeysOf(service));
  if (!isGlobal(service) && !isGlobalJob(service)) {
    const { replicated, replicatedJob } = service.spec ?? {};
    return { slots, wanted: replicatedJob?.totalCompletions ?? replicated?.replicas ?? 0 };
  }
  const eligible = eligibleNodes(service, nodes);
  for (const node of eligible.values()) if (isPaused(node)) eligible.delete(node.id);
  // A job that no node can run has not done its work.
  const wanted = Math.max(eligible.size, isJob(service) ? 1 : 0);
  return { slots: slots.filter(({ key }) => eligible.has(key.nodeId)), wanted };
}

function failedTaskOf(service: Service, slot: Slot, sinceMs: number): Task | undefined {
  if (slot.finished) return slot.tasks.at(-1);
  const failures = failuresOf(service, slot);
  const [first, last] = [failures[0], failures.at(-1)];
  if (first === undefined || last === undefined) return undefined;
  if (restartPolicyOf(last.spec).maxAttempts > 0 || failures.length < attemptsMax) return undefined;
  // The history of a slot is short, so its first failure may be gone.
  const firstMs = Math.min(createdAtMs(first), sinceMs);
  return observedAtMs(last) - firstMs >= crashingMs ? last : undefined;
}

function failuresOf(service: Service, { tasks }: Slot): Task[] {
  return tasks.filter(
    (task) =>
      specVersionOf(task) === specVersionOf(service) && endedByItself(task) && !isNodeFault(task),
  );
}

function hasCompleted(task: Task | undefined): boolean {
  return task !== undefined && observedState(task) === "COMPLETE";
}

function latest(tasks: readonly Task[], timeOf: (task: Task) => number): number {
  return tasks.reduce((atMs, task) => Math.max(atMs, timeOf(task)), 0);
}
