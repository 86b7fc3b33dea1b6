import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { isDatabase } from "../../../model/database.ts";
import { isBarred } from "../../../model/handover/bars.ts";
import { desiredReplicas, isGlobal, isJob } from "../../../model/service-mode.ts";
import { timestampMs } from "../../../model/time.ts";
import { isUnreachable, isUpOn } from "../../../model/unreachable.ts";
import { allows } from "../../../model/volumes/allowed-nodes.ts";
import type { Action } from "../actions.ts";
import { haveSameSpec, isTaskDirty } from "../dirty.ts";
import { wasLostInRestart } from "../origin.ts";
import { slotKeysOf } from "../slots.ts";
import { hasAnonymousData, hasAnonymousVolumes, isSoleWriter } from "../task-data.ts";
import {
  brokenPathsOf,
  byAge,
  hasEnded,
  isOnDownNode,
  isUnassigned,
  type NodeLookup,
  observedState,
  shouldRun,
} from "../task-facts.ts";

/**
 * A node reports all its tasks when it connects. It may be restarting this one, or its health check may keep
 * failing. After this time the slot goes on with its replacement, if one runs.
 */
const reportWaitMs = 30_000;
const pollMs = 5_000;
/** One entry removes so many replacements, the newest ones. Older ones have ended, and stay in the history. */
const replacementsMax = 50;

/**
 * Pure: decides for each task whose node the leader had lost whether it stays unreachable, is adopted again, or is
 * given up. `planOthers` plans all else, which waits for the next decision if a task is adopted.
 */
export function withUnreachable(
  service: Service,
  tasks: readonly Task[],
  { nodes, nowMs }: { readonly nodes: NodeLookup; readonly nowMs: number },
  planOthers: () => Action[],
): Action[] {
  const actions = tasks
    .filter((task) => task.unreachable && task.desiredState === "SHUTDOWN")
    .sort(byAge)
    .flatMap((task) => planTask(service, task, tasks, nodes, nowMs));
  return actions.some(({ kind }) => kind === "adopt") ? actions : actions.concat(planOthers());
}

function planTask(
  service: Service,
  task: Task,
  tasks: readonly Task[],
  nodes: NodeLookup,
  nowMs: number,
): Action[] {
  const giveUp: Action[] = [{ kind: "giveUp", taskId: task.id }];
  const node = nodes.get(task.nodeId);
  const later = laterInSlot(service, task, tasks);
  const isDone = (other: Task) => isJob(service) && observedState(other) === "COMPLETE";
  if (node === undefined || mustStop(service, task, nodes) || later.some(isDone)) return giveUp;
  if (isDone(task)) return [adoption(task, later)];
  if (hasEnded(task)) return [...giveUp, ...allowFailback(task, node, later, nowMs)];

  const runs = (other: Task) =>
    shouldRun(other) && observedState(other) === "RUNNING" && !isOnDownNode(other, nodes);
  const isOutdated = !isJob(service) && isTaskDirty(service, task, nodes);
  // A global service's task gets no replacement, but must not serve an old version beside the updated ones.
  const replacement =
    isGlobal(service) && isOutdated
      ? tasks.find((other) => runs(other) && !isTaskDirty(service, other, nodes))
      : later.find(runs);
  const isReplaced = replacement !== undefined;
  // A database's replacement began empty, so the original is preferred. The volumes of the stopped one are retained.
  const hasDatabaseFiles =
    hasAnonymousVolumes(task, node) &&
    observedState(task) === "RUNNING" &&
    isDatabase(service.spec);
  const writers = later.filter((other) => hasNewerData(other, nodes));
  const yieldToReplacement: Action[] =
    hasDatabaseFiles && writers.length > 0
      ? [{ kind: "giveUp", taskId: task.id, hasDiverged: true }]
      : giveUp;
  if (isReplaced && (isOutdated || isWorse(service, task, node, replacement, nodes)))
    return yieldToReplacement;

  const isBack = node.status?.state !== "DOWN";
  const isReported = task.unreachable?.isReported === true && isBack;
  const actions: Action[] = [];
  if (isReplaced !== task.unreachable?.isReplaced || isReported !== task.unreachable.isReported)
    actions.push({ kind: "setUnreachable", taskId: task.id, isReplaced });
  if (!isBack) return actions;
  const writer = hasDatabaseFiles ? undefined : writers[0];
  if (writer && nodes.get(writer.nodeId)?.status?.state !== "UNKNOWN") return giveUp;
  // A new leader has yet to hear from the replacement's node, or clients beside the original reach no other replica.
  if (writer || (isReplaced && brokenPathsOf(task, nodes) > 0))
    return [...actions, { kind: "wakeAt", atMs: nowMs + pollMs }];
  // A node that cannot run this check leaves its result out.
  const isConfirmed = isReported && task.unreachable?.isHealthy !== false;
  if (!isConfirmed) {
    const atMs = (node.status?.returnedAtMs ?? timestampMs(node.meta?.updatedAt)) + reportWaitMs;
    if ((isReplaced || !isReported) && atMs > nowMs) return [...actions, { kind: "wakeAt", atMs }];
    if (isReplaced) return [...yieldToReplacement, ...allowFailback(task, node, later, nowMs)];
    // This lasts until it passes its check, fails for good, or is replaced.
    if (isReported && hasAlternative(service, later)) return actions;
  }
  // The successors of an update stay, and take over in the update's order.
  const displaced = isOutdated ? later.filter((other) => haveSameSpec(other, task)) : later;
  const divergedIds = writers.map(({ id }) => id);
  return [{ ...adoption(task, displaced), ...(divergedIds.length > 0 && { divergedIds }) }];
}

/** Whether other tasks may serve instead of the original, now or soon. */
function hasAlternative(service: Service, later: readonly Task[]): boolean {
  return (
    desiredReplicas(service) !== 1 || later.some((task) => shouldRun(task) && !isUnassigned(task))
  );
}

/** Lets the slot return to its node with a new task, unless it was a restart of the host that ended the original. */
function allowFailback(task: Task, node: Node, later: readonly Task[], nowMs: number): Action[] {
  if (task.jobIteration || wasLostInRestart(task, node, nowMs)) return [];
  const origin = { nodeId: node.id, phase: "ORIGIN_RECONNECTED", sinceMs: nowMs } as const;
  return later
    .filter((other) => shouldRun(other) && !isUnassigned(other))
    .map(({ id }) => ({ kind: "setOrigin", taskId: id, origin }));
}

/** Whether the replacement is in service, and its removal would take away what it has written. */
function hasNewerData(replacement: Task, nodes: NodeLookup): boolean {
  const node = nodes.get(replacement.nodeId);
  const isLive =
    (shouldRun(replacement) || isUnreachable(replacement)) && isUpOn(node, replacement);
  return isLive && !replacement.jobIteration && hasAnonymousData(replacement, node);
}

/** Whether the task would have been stopped by now, had it been reachable, and could do harm if it served on. */
function mustStop(service: Service, task: Task, nodes: NodeLookup): boolean {
  return Boolean(
    service.stopped ||
      service.jobStatus?.exceededLimitMs ||
      // It gets no replacement that could end it, and its host may be switched off next.
      (isGlobal(service) && nodes.get(task.nodeId)?.spec?.availability === "DRAIN") ||
      isBarred(service, task) ||
      nodes.hasLostVolume?.(task),
  );
}

/** Whether a running replacement is the one of the pair to keep, however healthy the original is. */
function isWorse(
  service: Service,
  task: Task,
  node: Node,
  replacement: Task,
  nodes: NodeLookup,
): boolean {
  return Boolean(
    observedState(task) !== "RUNNING" ||
      task.moving ||
      task.trafficFailure ||
      node.spec?.availability === "DRAIN" ||
      !allows(task.spec, node) ||
      // The replacement has written data that the original does not know of.
      isSoleWriter(service, task, node) ||
      (replacement.kept?.volumes.length && nodes.hasVolumeOf?.(replacement)),
  );
}

function laterInSlot(service: Service, task: Task, tasks: readonly Task[]): Task[] {
  const keyOf = slotKeysOf(service);
  const { slot, nodeId } = keyOf(task);
  return tasks
    .filter((other) => other.slot === slot && keyOf(other).nodeId === nodeId && other !== task)
    .filter((other) => other.jobIteration?.index === task.jobIteration?.index)
    .filter((other) => other.desiredState !== "REMOVE" && byAge(task, other) < 0)
    .sort(byAge);
}

function adoption(task: Task, replacements: readonly Task[]): Extract<Action, { kind: "adopt" }> {
  const replacementIds = replacements.slice(-replacementsMax).map(({ id }) => id);
  return { kind: "adopt", taskId: task.id, replacementIds };
}
