import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { rebalancesItself } from "../../model/rebalance-label.ts";
import { desiredReplicas, isReplicated } from "../../model/service-mode.ts";
import { type NodeInfo, nodeInfoOf } from "../../scheduler/node-info.ts";
import { schedule } from "../../scheduler/schedule.ts";
import { hasEnded, observedState, shouldRun } from "./task-queries.ts";
import { isPaused, isUpdating } from "./update-status.ts";

/** A node with all of its tasks. */
export interface LoadedNode {
  readonly node: Node;
  readonly tasks: readonly Task[];
}

export type RebalanceStep =
  /** The service is being changed. Try again after its next change. */
  | { readonly kind: "wait" }
  | { readonly kind: "move"; readonly taskId: string }
  | { readonly kind: "even" };

/** Maximum number of nodes to check, busiest first. If none of them has a movable task, the rest are unlikely to. */
const nodesMax = 16;

/** Whether the service should be rebalanced, once or always. */
export function wantsRebalancing(service: Service): boolean {
  if (service.pendingDelete || service.stopped || !isReplicated(service)) return false;
  return service.rebalancing || rebalancesItself(service.spec);
}

/**
 * Decides which task to move next. Only one task moves at a time, while all others run. It moves if the scheduler would
 * now place it on a node with at least two fewer tasks of the service. So each move makes the distribution more even,
 * and the process ends. A task that `hasVolume` on its node stays there.
 */
export function nextRebalanceStep(
  service: Service,
  tasks: Iterable<Task>,
  nodes: () => readonly LoadedNode[],
  nowMs: number,
  hasVolume: (task: Task) => boolean = () => false,
): RebalanceStep {
  const liveTasks = [...tasks].filter((task) => shouldRun(task) && !hasEnded(task));
  const isStable =
    !isPaused(service) &&
    !isUpdating(service) &&
    liveTasks.length === desiredReplicas(service) &&
    liveTasks.every((task) => observedState(task) === "RUNNING" && !task.moving);
  if (!isStable) return { kind: "wait" };
  const loaded = nodes();
  const infos = loaded.map(({ node, tasks: nodeTasks }) => nodeInfoOf(node, nodeTasks));
  for (const group of groupsByNode(liveTasks).slice(0, nodesMax)) {
    if (group.length < 2) break;
    const task = group.findLast((candidate) => !hasVolume(candidate));
    if (task === undefined) continue;
    const target = betterNode(task, loaded, infos, nowMs);
    const countOnTarget = liveTasks.filter(({ nodeId }) => nodeId === target).length;
    if (target !== undefined && countOnTarget < group.length - 1)
      return { kind: "move", taskId: task.id };
  }
  return { kind: "even" };
}

// Groups the tasks by node, largest group first.
function groupsByNode(tasks: readonly Task[]): Task[][] {
  const bySlot = tasks.toSorted((a, b) => a.slot - b.slot);
  return [...Map.groupBy(bySlot, ({ nodeId }) => nodeId)]
    .sort(([a, left], [b, right]) => right.length - left.length || (a < b ? -1 : 1))
    .map(([, group]) => group);
}

// The node that the scheduler would choose for the task now; undefined if it is the current one.
function betterNode(
  task: Task,
  loaded: readonly LoadedNode[],
  infos: readonly NodeInfo[],
  nowMs: number,
): string | undefined {
  const nodesWithoutTask = infos.map((info, index) => {
    const load = loaded[index];
    if (load === undefined || load.node.id !== task.nodeId) return info;
    return nodeInfoOf(
      load.node,
      load.tasks.filter(({ id }) => id !== task.id),
    );
  });
  const unplaced: Task = {
    ...task,
    nodeId: "",
    status: task.status === null ? null : { ...task.status, state: "PENDING" },
  };
  const nodeId = schedule({ tasks: [unplaced], nodes: nodesWithoutTask, nowMs }).assignments[0]
    ?.nodeId;
  return nodeId === task.nodeId ? undefined : nodeId;
}
