import { must } from "../../../base/assert.ts";
import type { Mount } from "../../../gen/skep/Mount.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { Origin } from "../../../gen/skep/Origin.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { isDatabase } from "../../../model/database.ts";
import { updateConfigOf, writesToMounts } from "../../../model/defaults.ts";
import { isExternalMount, localDataOf } from "../../../model/host-paths/host-mounts.ts";
import { isRouted } from "../../../model/routes/service-routes.ts";
import { desiredReplicas } from "../../../model/service-mode.ts";
import { sharedFilesOf } from "../../../model/shared-database.ts";
import { avoidanceOf } from "../../../scheduler/avoidance.ts";
import { acceptsTasks, isUp } from "../../../scheduler/filters/ready.ts";
import { groupKeyOf, nodeInfoOf } from "../../../scheduler/node-info.ts";
import { Pipeline } from "../../../scheduler/pipeline.ts";
import { dataAllowsOrigin } from "../../../scheduler/place-at-origin.ts";
import { withReservationsOn } from "../../../scheduler/reservations/held-room.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { Action } from "../actions.ts";
import { haveSameSpec, isTaskDirty } from "../dirty.ts";
import { fitsNowhere } from "../handover/handover.ts";
import { nodesOf } from "../node-list.ts";
import { hasJustRestarted, originExpiryMs, wasLostInRestart } from "../origin.ts";
import { removeTasks } from "../removal.ts";
import { hasFailed } from "../restart-policy.ts";
import { hasAnonymousData, isSoleWriter } from "../task-data.ts";
import {
  brokenPathsOf,
  byAge,
  hasEnded,
  observedAtMs,
  observedState,
  shouldRun,
} from "../task-queries.ts";
import { isPaused, isUpdating } from "../update-status.ts";

/** A slot does not return to a node on which it has failed within this time. */
const failureBackoffMs = 60_000;
const pollMs = 2_000;

/**
 * Moves tasks back to their origin: the node on which their slot ran before a cold start (several hosts rebooting) or a
 * partition. Moves one task per service at a time, and clears expired origins. `tasks` are the live tasks with an
 * origin.
 */
export function planFailbacks(view: StoreView, tasks: readonly Task[], nowMs: number): Action[] {
  // Tasks already moving back. They will need capacity on their origin nodes, but have not reserved it yet.
  const returning = tasks.filter(({ origin }) => origin?.phase === "ORIGIN_LEAVING");
  const actions = returning.flatMap((task) => cancelIfFailed(view, task, nowMs));
  for (const task of tasks) {
    const { origin, id: taskId, serviceId } = task;
    const node = view.get("node", task.nodeId);
    if (!origin || task.moving || observedState(task) !== "RUNNING") continue;
    // After a long outage, the store may still show a lost task as running.
    if (!node || !isUp(node) || wasLostInRestart(task, node, nowMs)) continue;
    const expiryMs = originExpiryMs(task, origin);
    if (expiryMs <= nowMs) {
      actions.push({ kind: "setOrigin", taskId, origin: undefined });
      continue;
    }
    const isSiblingMoving = returning.some((other) => other.serviceId === serviceId);
    if (isSiblingMoving || !shouldFailBack(view, task, origin, nowMs)) {
      actions.push({ kind: "wakeAt", atMs: expiryMs });
    } else if (canReturnOrSwap(view, task, returning, nowMs)) {
      actions.push(...failBack(view, task, nowMs));
      returning.push(task);
    } else {
      actions.push({ kind: "wakeAt", atMs: nowMs + pollMs });
    }
  }
  return actions;
}

/** Starts moving a task back to its origin. Stops the task first if it must not overlap with its successor. */
export function failBack(view: StoreView, task: Task, nowMs: number): Action[] {
  const origin = {
    ...must(task.origin, "an origin"),
    phase: "ORIGIN_LEAVING",
    sinceMs: nowMs,
  } as const;
  const move: Action = { kind: "setOrigin", taskId: task.id, origin };
  const service = must(view.get("service", task.serviceId), "the task's service");
  return mayRunTwice(service) ? [move] : [move, { kind: "interrupt", taskId: task.id }];
}

/** Whether a successor can take over on the task's origin now, or could if the tasks in `without` were not there. */
export function canFailBack(
  view: StoreView,
  task: Task,
  returning: readonly Task[],
  nowMs: number,
  without: readonly Task[] = [],
): boolean {
  const service = view.get("service", task.serviceId);
  const [node, target] = [task.nodeId, task.origin?.nodeId ?? ""].map((id) => view.get("node", id));
  if (!service || !node || !target || node === target || observedState(task) !== "RUNNING")
    return false;
  if (isUpdating(service) || isPaused(service) || isTaskDirty(service, task, nodesOf(view)))
    return false;
  if (hasAnonymousData(task, node) || isSoleWriter(service, task, node)) return false;
  if (sharedFilesOf(view, task)) return false;
  // Only stop a task that writes data if its own data is on the target node.
  if (!mayRunTwice(service) && writesToMounts(service.spec) && !hasLocalData(task, target))
    return false;
  const origin = { nodeId: target.id, phase: "ORIGIN_FAILBACK", sinceMs: nowMs } as const;
  return (
    dataAllowsOrigin(view, { ...task, origin }) &&
    fitsOnTarget(view, task, target, { returning, without }, nowMs)
  );
}

/**
 * The tasks on the task's origin that can return to their own origin only once this one has left it. Neither side can
 * move first, so the task's successor may preempt them. Since that stops healthy tasks, it happens only in a cold start,
 * and while both services have another running replica.
 */
export function swapPartnersOf(view: StoreView, task: Task, nowMs: number): Task[] {
  if (!isColdStart(view, task, nowMs)) return [];
  const hasRunningSibling = ({ serviceId, slot }: Task, besides: readonly Task[]) =>
    view
      .tasksOfService(serviceId)
      .some((other) => other.slot !== slot && isSettled(other) && !besides.includes(other));
  const partners = view
    .tasksOfNode(task.origin?.nodeId ?? "")
    .filter(
      (other) =>
        other.origin?.nodeId === task.nodeId &&
        isSettled(other) &&
        shouldFailBack(view, other, other.origin, nowMs) &&
        !canFailBack(view, other, [], nowMs) &&
        canFailBack(view, other, [], nowMs, [task]),
    );
  if (partners.length === 0 || !hasRunningSibling(task, partners)) return [];
  return partners.filter((partner) => hasRunningSibling(partner, partners));
}

function isSettled(task: Task): boolean {
  return shouldRun(task) && !task.moving && observedState(task) === "RUNNING";
}

function canReturnOrSwap(
  view: StoreView,
  task: Task,
  returning: readonly Task[],
  nowMs: number,
): boolean {
  if (canFailBack(view, task, returning, nowMs)) return true;
  // A move that is under way may free the capacity, or may be the other half of this swap.
  const partners = returning.length === 0 ? swapPartnersOf(view, task, nowMs) : [];
  return partners.length > 0 && canFailBack(view, task, [], nowMs, partners);
}

/** Whether the target node is healthy, and has capacity for the task beside the others that are returning there. */
function fitsOnTarget(
  view: StoreView,
  task: Task,
  target: Node,
  { returning, without }: Readonly<Record<"returning" | "without", readonly Task[]>>,
  nowMs: number,
): boolean {
  const tasksOnTarget = view.tasksOfNode(target.id).filter((other) => !without.includes(other));
  const slotTasksOnTarget = ({ serviceId, slot }: Task) =>
    tasksOnTarget.filter((other) => other.serviceId === serviceId && other.slot === slot);
  if (slotTasksOnTarget(task).some((other) => !hasEnded(other) || hasJustFailed(other, nowMs)))
    return false;
  // Also count the returning tasks whose successors are not on the target yet.
  const arriving = returning.filter(
    (other) => other.origin?.nodeId === target.id && slotTasksOnTarget(other).every(hasEnded),
  );
  const info = withReservationsOn(view, nodeInfoOf(target, [...tasksOnTarget, ...arriving]));
  if (!new Pipeline(task).fits(info)) return false;
  const isAvoidedByScheduler = avoidanceOf(info, groupKeyOf(task), nowMs) !== 0;
  return (
    !isAvoidedByScheduler && brokenPathsOf({ ...task, nodeId: target.id }, nodesOf(view)) === 0
  );
}

/**
 * Whether the old and new task may overlap. A single stop-first replica may be a scheduler or hold a lock, so it only
 * overlaps if it is stateless and serves external clients.
 */
function mayRunTwice(service: Service): boolean {
  const { spec } = service;
  if (writesToMounts(spec) && isDatabase(spec)) return false;
  if (desiredReplicas(service) > 1 || updateConfigOf(service).order === "START_FIRST") return true;
  return !writesToMounts(spec) && (isRouted(spec) || Boolean(spec?.endpoint?.ports.length));
}

/**
 * Cancels the move if the successor failed or was not placed on the origin. This uses no restart attempts. If another
 * task has taken the capacity there first, the task keeps its origin and waits for the next chance.
 */
function cancelIfFailed(view: StoreView, task: Task, nowMs: number): Action[] {
  const successors = view
    .tasksOfSlot(task.serviceId, task.slot)
    .filter(
      (other) =>
        byAge(task, other) < 0 && other.desiredState !== "REMOVE" && haveSameSpec(task, other),
    );
  const isPlacedElsewhere = ({ nodeId }: Task) => nodeId !== "" && nodeId !== task.origin?.nodeId;
  const hasFailedToReturn = (successor: Task) =>
    hasEnded(successor) || fitsNowhere(successor) || isPlacedElsewhere(successor);
  if (!successors.some(hasFailedToReturn)) return [];
  const { id: taskId } = task;
  const cancel: Action[] = [
    { kind: "setOrigin", taskId, origin: undefined },
    ...removeTasks(successors),
  ];
  // If the move still seems possible, the same attempt would repeat at once.
  if (!successors.every(fitsNowhere) || canReturnOrSwap(view, task, [], nowMs)) return cancel;
  const origin = { ...must(task.origin, "an origin"), phase: "ORIGIN_INHERITED" } as const;
  return [...cancel, { kind: "setOrigin", taskId, origin }];
}

// There is no failback after only a single host has rebooted, because that host may well fail again.
function shouldFailBack(view: StoreView, task: Task, origin: Origin, nowMs: number): boolean {
  const target = view.get("node", origin.nodeId);
  if (!target || target.id === task.nodeId || !acceptsTasks(target)) return false;
  if (origin.phase === "ORIGIN_FAILBACK") return false; // The task is itself the result of a failback.
  const isCold = isColdStart(view, task, nowMs);
  const hasPartitionHealed = origin.phase === "ORIGIN_RECONNECTED";
  if (!isCold && !hasPartitionHealed) return false;
  const replicasOn = (nodeId: string) =>
    view
      .tasksOfNode(nodeId)
      .filter((other) => other.serviceId === task.serviceId && shouldRun(other)).length;
  const surplus = replicasOn(task.nodeId) - replicasOn(target.id);
  // At a surplus of 1, a move leaves the replicas as evenly spread as before. From 2, it improves the spread. If the
  // particular node does not matter, only an improvement is worth a restart.
  const prefersOrigin =
    isCold || hasLocalData(task, target) || Boolean(task.spec?.placement?.preferences.length);
  return surplus >= (prefersOrigin ? 1 : 2);
}

function isColdStart(view: StoreView, { nodeId, origin }: Task, nowMs: number): boolean {
  return [nodeId, origin?.nodeId ?? ""].every((id) =>
    hasJustRestarted(view.get("node", id), nowMs),
  );
}

function hasLocalData(task: Task, node: Node): boolean {
  const isLocalVolume = (mount: Mount) =>
    mount.type === "VOLUME" &&
    mount.source !== "" &&
    !mount.readOnly &&
    !isExternalMount(node, mount);
  return (
    localDataOf(task, node).length > 0 || (task.spec?.container?.mounts ?? []).some(isLocalVolume)
  );
}

function hasJustFailed(task: Task, nowMs: number): boolean {
  const isOwnFailure = hasFailed(task) && task.status?.reason?.kind !== "host-restarted";
  return isOwnFailure && Boolean(task.origin) && nowMs - observedAtMs(task) < failureBackoffMs;
}
