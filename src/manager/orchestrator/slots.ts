import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { restartPolicyOf } from "../../model/defaults.ts";
import { isRouted } from "../../model/routes/service-routes.ts";
import { cancellationOf, withSpecOfRun } from "../../model/runs/last-run.ts";
import { isGlobal, isGlobalJob, isJob } from "../../model/service-mode.ts";
import { revisionHistoryOf } from "../../model/specs/revisions.ts";
import { timestampMs } from "../../model/time.ts";
import { createDirtyCheck } from "./dirty.ts";
import { awaitsReplacement, lastToLeave } from "./handover/drain-handover.ts";
import { mayRestart } from "./restart-policy.ts";
import {
  byAge,
  createdAtMs,
  endedByItself,
  hasEnded,
  isOnLostNode,
  type NodeLookup,
  observedState,
  shouldRun,
  specVersionOf,
} from "./task-queries.ts";

/**
 * A slot of a service holds one task at a time, or two during a start-first update. It is a number in a replicated
 * service, and a node in a global one. It also contains the history of its tasks.
 */
export interface Slot {
  readonly key: SlotKey;
  /** Oldest first, without tasks whose desired state is REMOVE. */
  readonly tasks: readonly Task[];
  /** Tasks that should run, but have ended or are on a node that no longer keeps tasks. */
  readonly lost: readonly Task[];
  /** Live tasks that match the service's current spec. */
  readonly clean: readonly Task[];
  /** Live tasks that must be replaced, because their spec is outdated or they are being moved to another node. */
  readonly dirty: readonly Task[];
  /** Whether a dirty task has an outdated spec, and is not only being moved. */
  readonly outdated: boolean;
  /** Whether the slot has no live task, and the restart policy allows no new one. */
  readonly finished: boolean;
}

/** Groups the tasks of a service by slot. */
export function slotsOf(
  stored: Service,
  tasks: Iterable<Task>,
  nodes: NodeLookup,
  keyOf: (task: Task) => SlotKey,
): Slot[] {
  const service = withSpecOfRun(stored);
  const groups = new Map<string, { key: SlotKey; tasks: Task[] }>();
  for (const task of tasks) {
    if (task.desiredState === "REMOVE") continue;
    const key = keyOf(task);
    const name = `${key.slot}/${key.nodeId}`;
    const group = groups.get(name);
    if (group === undefined) groups.set(name, { key, tasks: [task] });
    else group.tasks.push(task);
  }
  const isDirty = createDirtyCheck(service, nodes);
  const slots = [...groups.values()];
  // During a drain, one task of a proxied service may keep running until another slot serves.
  const lastServingTask = lastToLeave(
    service,
    slots.map((slot) => slot.tasks),
    nodes,
  );
  return slots.map((group) => describeSlot(service, group, nodes, isDirty, lastServingTask));
}

/** The slot of a replicated service's task, which is independent of its node. */
export function numberedSlot(task: Task): SlotKey {
  return { slot: task.slot, nodeId: "" };
}

/** The slot of a global service's task, which is its node. */
export function nodeSlot(task: Task): SlotKey {
  return { slot: 0, nodeId: task.nodeId };
}

/** How the tasks of a service are grouped into slots. */
export function slotKeysOf(service: Service): (task: Task) => SlotKey {
  return isGlobal(service) || isGlobalJob(service) ? nodeSlot : numberedSlot;
}

/** Whether the slot has a live task. */
export function isOccupied(slot: Slot): boolean {
  return slot.clean.length + slot.dirty.length > 0;
}

/** Whether a task of the slot is running. */
export function isRunning(slot: Slot): boolean {
  return [...slot.clean, ...slot.dirty].some((task) => observedState(task) === "RUNNING");
}

/** Whether a task of the slot is being moved. Then its replacement starts first, regardless of the update order. */
export function isMoving(slot: Slot): boolean {
  return slot.dirty.some((task) => task.moving);
}

/** Whether a task of the slot has completed. Only jobs have such tasks. */
export function isCompleted(slot: Slot): boolean {
  return slot.tasks.some((task) => observedState(task) === "COMPLETE");
}

function describeSlot(
  service: Service,
  group: { readonly key: SlotKey; readonly tasks: readonly Task[] },
  nodes: NodeLookup,
  isDirty: (task: Task) => boolean,
  lastServingTask: Task | undefined,
): Slot {
  const tasks = [...group.tasks].sort(byAge);
  const lost: Task[] = [];
  const clean: Task[] = [];
  const dirty: Task[] = [];
  for (const task of tasks) {
    if (!shouldRun(task)) continue;
    // A start-first task on a drained node counts as moving, not lost, until its replacement runs.
    if (awaitsReplacement(service, task, tasks, nodes)) dirty.push({ ...task, moving: true });
    else if (task === lastServingTask) clean.push(task);
    else if (hasEnded(task) || isOnLostNode(task, nodes)) lost.push(task);
    else if (task.moving || isDirty(task)) dirty.push(task);
    else clean.push(task);
  }
  const newest = tasks.at(-1);
  return {
    key: group.key,
    tasks,
    lost,
    clean,
    dirty,
    outdated: dirty.some(isDirty),
    finished:
      clean.length + dirty.length === 0 &&
      newest !== undefined &&
      (cancellationOf(service) !== "" ||
        !(
          shouldRerunAfterUpdate(service, newest, isDirty) || getsSuccessor(service, newest, tasks)
        )),
  };
}

// Whether a spec update reruns a slot whose newest task has ended. A job has iterations instead. In other
// services, only a one-shot task that has succeeded is spared, provided that its container is unchanged.
function shouldRerunAfterUpdate(
  service: Service,
  newest: Task,
  isDirty: (task: Task) => boolean,
): boolean {
  if (specVersionOf(newest) === specVersionOf(service) || isJob(service)) return false;
  const conditions = [newest.spec, service.spec?.task ?? null].map(
    (spec) => restartPolicyOf(spec).condition,
  );
  if (observedState(newest) !== "COMPLETE" || conditions.includes("RESTART_ANY")) return true;
  return (
    // A service with an HTTP route is never one-shot.
    isRouted(service.spec) ||
    isDirty(newest) ||
    // The task may already have the spec, because undoing a deploy restores a spec without running it.
    revisionHistoryOf(service).changedContainer
  );
}

// Stopping a service is not a failure: starting it again replaces every unfinished task, whatever the restart policy.
function getsSuccessor(service: Service, newest: Task, tasks: readonly Task[]): boolean {
  const wasEverStopped = service.stopped || service.startedAt;
  if (!wasEverStopped) return mayRestart(newest, tasks);
  const sinceStart = tasks.filter(
    (task) => createdAtMs(task) >= timestampMs(service.startedAt ?? null),
  );
  // Restart attempts are counted afresh after the service is started again.
  if (!service.stopped && sinceStart.includes(newest)) return mayRestart(newest, sinceStart);
  // The newest task dates from before the stop. A script that has failed is tried again, unless its spec was written since.
  const staysFailed = isJob(service) || service.lastRun;
  const hadFinished = staysFailed ? endedByItself(newest) : observedState(newest) === "COMPLETE";
  return !hadFinished || mayRestart(newest, tasks);
}

/** Identifies a slot: by number in a replicated service, or by node in a global one (slot 0). */
export interface SlotKey {
  readonly slot: number;
  readonly nodeId: string;
}
