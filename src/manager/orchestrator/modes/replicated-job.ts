import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { specOfRun } from "../../../model/runs/last-run.ts";
import { desiredReplicas } from "../../../model/service-mode.ts";
import type { Action } from "../actions.ts";
import { createTask, type DecisionContext, jobIterationOf } from "../new-task.ts";
import { removeTasks } from "../removal.ts";
import { isCompleted, numberedSlot, slotsOf } from "../slots.ts";
import { superviseSlot } from "../supervise-slot.ts";
import type { NodeLookup } from "../task-queries.ts";
import { lowestFree } from "./scale.ts";

const jobRules = { desiredState: "COMPLETE", startFirst: false, mayCreate: () => true } as const;

/**
 * Plans the next actions of a replicated job. It needs `total_completions` slots (numbered from 0) with a completed
 * task, and runs at most `max_concurrent` at a time. Tasks of earlier iterations are removed.
 */
export function reconcileReplicatedJob(
  service: Service,
  tasks: Iterable<Task>,
  nodes: NodeLookup,
  context: DecisionContext,
): Action[] {
  const { current, actions } = splitByIteration(service, tasks);
  const slots = slotsOf(service, current, nodes, numberedSlot);
  const total = completionsOf(service);
  const concurrent = desiredReplicas(service);
  let running = 0;
  for (const slot of slots) {
    if (isCompleted(slot)) continue;
    // A `finished` slot that has not completed has used up its restart attempts.
    if (!slot.finished) running += 1;
    actions.push(...superviseSlot(service, slot, nodes, jobRules, context));
  }
  const count = Math.max(0, Math.min(concurrent - running, total - slots.length));
  const usedNumbers = new Set(slots.map((slot) => slot.key.slot));
  for (const number of lowestFree(usedNumbers, count, 0)) {
    actions.push(createTask(service, { slot: number, nodeId: "" }, "COMPLETE", context));
  }
  return actions;
}

/**
 * The number of completions that the current run needs. `startedAs` holds the settings with which a scheduled run
 * started, so an increase only applies to the next run.
 */
export function completionsOf(job: Service): number {
  const desired = specOfRun(job)?.replicatedJob?.totalCompletions ?? 0;
  return Math.min(desired, job.jobStatus?.startedAs?.totalCompletions ?? desired);
}

/** Returns the tasks of the current iteration, and actions that remove all others. */
export function splitByIteration(
  service: Service,
  tasks: Iterable<Task>,
): { current: Task[]; actions: Action[] } {
  const iteration = jobIterationOf(service);
  const isCurrent = (task: Task) => (task.jobIteration?.index ?? 0) === iteration;
  const groups = Map.groupBy(tasks, isCurrent);
  return { current: groups.get(true) ?? [], actions: removeTasks(groups.get(false) ?? []) };
}
