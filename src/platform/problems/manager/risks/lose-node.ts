import { must } from "../../../../base/assert.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { applyAction } from "../../../../manager/orchestrator/apply-action.ts";
import { replicatedRules } from "../../../../manager/orchestrator/modes/replicated.ts";
import type { DecisionContext } from "../../../../manager/orchestrator/new-task.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import { numberedSlot, slotsOf } from "../../../../manager/orchestrator/slots.ts";
import { superviseSlot } from "../../../../manager/orchestrator/supervise-slot.ts";
import { hasEnded, shouldRun } from "../../../../manager/orchestrator/task-queries.ts";
import { isReplicated, isReplicatedJob } from "../../../../model/service-mode.ts";
import { isOnVolumeHome } from "../../../../model/volumes/tracking.ts";
import { type NodeInfo, nodeInfoOf } from "../../../../scheduler/node-info.ts";
import { batchTasks, placeTasks } from "../../../../scheduler/place-tasks.ts";
import { withReservations } from "../../../../scheduler/reservations/held-room.ts";
import { planReservations } from "../../../../scheduler/reservations/place-restores.ts";
import { SchedulingPass, type Unplaced } from "../../../../scheduler/scheduling-pass.ts";
import { Successors } from "../../../../scheduler/successors.ts";
import { TaskQueue } from "../../../../scheduler/task-queue.ts";
import type { Transaction } from "../../../../store/store-view.ts";
import { pendingRestores } from "../../../backups/manager/auto-restore/outlook.ts";
import {
  leasedTasksOf,
  withExpiredLease,
} from "../../../backups/manager/auto-restore/task-leases.ts";

/** What becomes of a task of the lost node. */
export type Fate =
  | { readonly kind: "replaced" }
  /** Tasks of global services are not rescheduled. */
  | { readonly kind: "gone" }
  | { readonly kind: "not-restarted" }
  | { readonly kind: "unplaced"; readonly successor: Task; readonly why: Unplaced };

export interface Outcome {
  /** For each task of a service that should run on the node. */
  readonly fates: ReadonlyMap<Task, Fate>;
  /** By task id: how long the databases on shared storage wait for their leases to expire. */
  readonly failoverMs: ReadonlyMap<string, number>;
  /** The other nodes, with the tasks that they have taken over, and the placeholders of those that wait for a restore. */
  readonly others: readonly NodeInfo[];
}

/** Each lost task with its successor, keyed by the successor's id. */
type Replacements = Map<string, { readonly lost: Task; readonly successor: Task }>;

/**
 * Simulates a node failure: marks the node down in `scratch` and runs the orchestrator and scheduler. `infos` must be
 * sorted by id.
 */
export function* simulateNodeLoss(
  scratch: Transaction,
  node: Node,
  infos: readonly NodeInfo[],
  nowMs: number,
): Generator<void, Outcome> {
  const down: Node = { ...node, status: { addr: "", message: "", ...node.status, state: "DOWN" } };
  scratch.update("node", down);
  const fates = new Map<Task, Fate>();
  const replacements: Replacements = new Map();
  const logDriver = scratch.cluster()?.spec?.taskDefaults?.logDriver ?? null;
  const tasks = [...scratch.tasksOfNode(node.id)];
  const leased = leasedTasksOf(scratch, down);
  for (const { task } of leased) scratch.update("task", withExpiredLease(task, nowMs));
  const failoverMs = new Map(leased.map(({ task, afterMs }) => [task.id, afterMs]));
  for (const lost of tasks) {
    const service = scratch.get("service", lost.serviceId);
    if (!service || service.pendingDelete || service.stopped) continue;
    if (!shouldRun(lost) || hasEnded(lost)) continue;
    const next = planReplacement(scratch, service, lost, {
      nowMs,
      logDriver,
      newId: () => `after-${lost.serviceId}-${lost.slot}`,
    });
    if (next === undefined) continue;
    const isFate = "kind" in next; // Otherwise `next` is the replacement task.
    fates.set(lost, isFate ? next : { kind: "replaced" });
    if (!isFate) replacements.set(next.id, { lost, successor: next });
    yield;
  }
  for (const change of planReservations(scratch, pendingRestores(scratch, nowMs), nowMs)) {
    change(scratch);
    yield;
  }
  const pass = new SchedulingPass(nowMs);
  const remaining = infos.map((info) => (info.node.id === node.id ? nodeInfoOf(down, []) : info));
  yield* pass.addNodes(withReservations(scratch, remaining));
  // A database on shared storage gets its node only when its lease has expired, after the other tasks.
  const round = (isLeased: boolean): Replacements =>
    new Map([...replacements].filter(([, { lost }]) => failoverMs.has(lost.id) === isLeased));
  const unplaced = yield* place(scratch, pass, round(false));
  unplaced.push(...(yield* place(scratch, pass, round(true))));
  for (const why of unplaced) {
    const { lost, successor } = must(replacements.get(why.taskId), "the replaced task");
    // An empty explanation means a transient wait, unless the task waits for a volume move that can no longer finish.
    if (why.explanation !== "" || isOnVolumeHome(scratch, lost))
      fates.set(lost, { kind: "unplaced", successor, why });
  }
  return { fates, failoverMs, others: pass.loads.filter(({ id }) => id !== node.id) };
}

/**
 * Returns the replacement task, ready for scheduling, or the reason why there is none. Undefined if the slot was
 * already handled.
 */
function planReplacement(
  scratch: Transaction,
  service: Service,
  lost: Task,
  context: DecisionContext,
): Task | Fate | undefined {
  if (!isReplicated(service) && !isReplicatedJob(service)) return { kind: "gone" };
  const nodes = nodesOf(scratch);
  const tasks = scratch
    .tasksOfSlot(service.id, lost.slot)
    .filter(({ jobIteration }) => jobIteration?.index === lost.jobIteration?.index);
  const [slot] = slotsOf(service, tasks, nodes, numberedSlot);
  if (!slot?.lost.some(({ id }) => id === lost.id)) return undefined;
  // A slot is `finished` if its restart policy allows no further task.
  let next: Task | Fate = { kind: slot.finished ? "not-restarted" : "replaced" };
  for (const action of superviseSlot(service, slot, nodes, replicatedRules(service), context)) {
    if (action.kind === "createTask") {
      const { task } = action;
      next = {
        ...task,
        networks: lost.networks,
        endpoint: service.endpoint,
        status: task.status && { ...task.status, state: "PENDING" },
      };
    } else {
      applyAction(scratch, action, context.nowMs);
    }
  }
  return next;
}

function* place(
  scratch: Transaction,
  pass: SchedulingPass,
  replacements: Replacements,
): Generator<void, Unplaced[]> {
  const queue = new TaskQueue();
  for (const { successor } of replacements.values()) queue.add(successor);
  const successors = new Successors(pass);
  const unplaced: Unplaced[] = [];
  while (queue.size > 0) {
    const batch = queue.take(batchTasks).flatMap((id) => replacements.get(id)?.successor ?? []);
    for (const placed of placeTasks(() => scratch, pass, successors, batch)) {
      unplaced.push(...(placed?.unplaced ?? []));
      yield;
    }
  }
  return unplaced;
}
