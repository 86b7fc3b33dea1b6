import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { isBarred } from "../../../model/handover/bars.ts";
import { isGlobal, isJob } from "../../../model/service-mode.ts";
import { timestampMs } from "../../../model/time.ts";
import { allows } from "../../../model/volumes/allowed-nodes.ts";
import type { Action } from "../actions.ts";
import { haveSameSpec, isTaskDirty } from "../dirty.ts";
import { slotKeysOf } from "../slots.ts";
import {
  brokenPathsOf,
  byAge,
  hasEnded,
  isOnDownNode,
  type NodeLookup,
  observedState,
  shouldRun,
} from "../task-facts.ts";
import { isSoleWriter } from "./replacement-wait.ts";

/**
 * A node reports all its tasks when it connects. It may be restarting this one, or have reported it just before it was
 * marked. After this time the slot goes on with its replacement, if one runs.
 */
const reportWaitMs = 30_000;
const pathPollMs = 5_000;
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
  const isDone = (one: Task) => isJob(service) && observedState(one) === "COMPLETE";
  if (node === undefined || mustStop(service, task, nodes) || later.some(isDone)) return giveUp;
  if (isDone(task)) return [adoption(task, later)];
  if (hasEnded(task)) return giveUp;

  const runs = (one: Task) =>
    shouldRun(one) && observedState(one) === "RUNNING" && !isOnDownNode(one, nodes);
  const isOutdated = !isJob(service) && isTaskDirty(service, task, nodes);
  // A global service's task gets no replacement, but must not serve an old version beside the updated ones.
  const replacement =
    isGlobal(service) && isOutdated
      ? tasks.find((one) => runs(one) && !isTaskDirty(service, one, nodes))
      : later.find(runs);
  const isReplaced = replacement !== undefined;
  if (isReplaced && (isOutdated || isWorse(service, task, node, replacement, nodes))) return giveUp;

  const isBack = node.status?.state !== "DOWN";
  const isReported = task.unreachable?.isReported === true && isBack;
  const actions: Action[] = [];
  if (isReplaced !== task.unreachable?.isReplaced || isReported !== task.unreachable.isReported)
    actions.push({ kind: "setUnreachable", taskId: task.id, isReplaced });
  if (!isBack) return actions;
  const trustedMs = isReported ? 0 : timestampMs(node.meta?.updatedAt) + reportWaitMs;
  const atMs = isReplaced && brokenPathsOf(task, nodes) > 0 ? nowMs + pathPollMs : trustedMs;
  if (atMs > nowMs) return [...actions, { kind: "wakeAt", atMs }];
  if (isReplaced && !isReported) return giveUp;
  // The successors of an update stay, and take over in the update's order.
  return [adoption(task, isOutdated ? later.filter((one) => haveSameSpec(one, task)) : later)];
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

/** Whether the replacement is the one of the pair to keep. Otherwise it is the original, which restores the spread. */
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
    .filter((one) => one.slot === slot && keyOf(one).nodeId === nodeId && one !== task)
    .filter((one) => one.jobIteration?.index === task.jobIteration?.index)
    .filter((one) => one.desiredState !== "REMOVE" && byAge(task, one) < 0)
    .sort(byAge);
}

function adoption(task: Task, replacements: readonly Task[]): Action {
  const replacementIds = replacements.slice(-replacementsMax).map(({ id }) => id);
  return { kind: "adopt", taskId: task.id, replacementIds };
}
