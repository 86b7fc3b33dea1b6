import { must } from "../../../base/assert.ts";
import type { Mount } from "../../../gen/skep/Mount.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { Origin } from "../../../gen/skep/Origin.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { isDatabase } from "../../../model/database.ts";
import { writesToMounts } from "../../../model/defaults.ts";
import { localDataOf } from "../../../model/host-paths/path-limit.ts";
import { isExternalMount } from "../../../model/volumes/external-mount.ts";
import { avoidanceOf } from "../../../scheduler/avoidance.ts";
import { isUp, takesTasks } from "../../../scheduler/filters/ready.ts";
import { groupKeyOf, nodeInfoOf } from "../../../scheduler/node-info.ts";
import { Pipeline } from "../../../scheduler/pipeline.ts";
import { dataAllowsOrigin } from "../../../scheduler/place-at-origin.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { Action } from "../actions.ts";
import { isTaskDirty } from "../dirty.ts";
import { nodesOf } from "../node-list.ts";
import { hasJustRestarted, originExpiryMs, wasLostInRestart } from "../origin.ts";
import { hasFailed } from "../restart-policy.ts";
import { hasAnonymousVolumes, isSoleWriter } from "../task-data.ts";
import { brokenPathsOf, hasEnded, observedAtMs, observedState, shouldRun } from "../task-facts.ts";
import { isPaused, isUpdating } from "../update-status.ts";

/** A slot does not return to a node on which it has failed within this time. */
const failureBackoffMs = 60_000;
const pollMs = 2_000;

/**
 * Pure: moves tasks back to the nodes on which their slots ran before a cold start or a partition, one of each service
 * at a time, and forgets origins that have expired. `tasks` are the live ones that have an origin.
 */
export function planFailbacks(view: StoreView, tasks: readonly Task[], nowMs: number): Action[] {
  // These will need room on their origins, and hold none yet.
  const returning = tasks.filter((task) => task.moving);
  const actions: Action[] = [];
  for (const task of tasks) {
    const { origin, id: taskId, serviceId } = task;
    const node = view.get("node", task.nodeId);
    if (!origin || task.moving || observedState(task) !== "RUNNING") continue;
    // After a long outage, the leader has yet to hear that the task is lost.
    if (!node || !isUp(node) || wasLostInRestart(task, node, nowMs)) continue;
    const atMs = originExpiryMs(task, origin);
    if (atMs <= nowMs) actions.push({ kind: "setOrigin", taskId, origin: undefined });
    else if (
      returning.some((other) => other.serviceId === serviceId) ||
      !shouldFailBack(view, task, origin, nowMs)
    )
      actions.push({ kind: "wakeAt", atMs });
    else if (canFailBack(view, task, returning, nowMs)) {
      actions.push(failBack(task, nowMs));
      returning.push(task);
    } else actions.push({ kind: "wakeAt", atMs: nowMs + pollMs });
  }
  return actions;
}

export function failBack({ id, origin }: Task, nowMs: number): Action {
  const { nodeId } = must(origin, "an origin");
  return {
    kind: "setOrigin",
    taskId: id,
    origin: { nodeId, phase: "ORIGIN_FAILBACK", sinceMs: nowMs },
  };
}

/** Whether a successor can start on the task's origin now, while the task still runs. */
export function canFailBack(
  view: StoreView,
  task: Task,
  returning: readonly Task[],
  nowMs: number,
): boolean {
  const service = view.get("service", task.serviceId);
  const [node, target] = [task.nodeId, task.origin?.nodeId ?? ""].map((id) => view.get("node", id));
  if (!service || !node || !target || node === target || observedState(task) !== "RUNNING")
    return false;
  if (isUpdating(service) || isPaused(service) || isTaskDirty(service, task, nodesOf(view)))
    return false;
  if (hasAnonymousVolumes(task, node) || isSoleWriter(service, task, node)) return false;
  if (isDatabase(service.spec) && writesToMounts(service.spec) && !hasLocalData(task, target))
    return false;
  const origin = { nodeId: target.id, phase: "ORIGIN_FAILBACK", sinceMs: nowMs } as const;
  if (!dataAllowsOrigin(view, { ...task, origin })) return false;
  const present = view.tasksOfNode(target.id);
  const ofSlot = ({ serviceId, slot }: Task) =>
    present.filter((other) => other.serviceId === serviceId && other.slot === slot);
  if (ofSlot(task).some((other) => !hasEnded(other) || hasJustFailed(other, nowMs))) return false;
  const arriving = returning.filter(
    (other) => other.origin?.nodeId === target.id && ofSlot(other).every(hasEnded),
  );
  const info = nodeInfoOf(target, [...present, ...arriving]);
  return (
    new Pipeline(task).fits(info) &&
    avoidanceOf(info, groupKeyOf(task), nowMs) === 0 &&
    brokenPathsOf({ ...task, nodeId: target.id }, nodesOf(view)) === 0
  );
}

// The replacements for a single host that has restarted stay, because that host may well fail again.
function shouldFailBack(view: StoreView, task: Task, origin: Origin, nowMs: number): boolean {
  const target = view.get("node", origin.nodeId);
  if (
    !target ||
    target.id === task.nodeId ||
    !takesTasks(target) ||
    origin.phase === "ORIGIN_FAILBACK"
  )
    return false;
  const isColdStart = [target, view.get("node", task.nodeId)].every((node) =>
    hasJustRestarted(node, nowMs),
  );
  if (!isColdStart && origin.phase !== "ORIGIN_RECONNECTED") return false;
  const replicasOn = (nodeId: string) =>
    view
      .tasksOfNode(nodeId)
      .filter((other) => other.serviceId === task.serviceId && shouldRun(other)).length;
  const surplus = replicasOn(task.nodeId) - replicasOn(target.id);
  // Otherwise any node is as good as the former one, and only a better spread is worth a restart.
  const needsSameNode =
    isColdStart || hasLocalData(task, target) || Boolean(task.spec?.placement?.preferences.length);
  return surplus >= (needsSameNode ? 1 : 2);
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
