import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { awaitsFirstRun } from "../../model/job-schedule.ts";
import { isRunHeld } from "../../model/restore-hold.ts";
import {
  cancellationOf,
  isRolledBackGlobalJob,
  isTaskOfRestoredSpec,
  withoutLastRun,
  withSpecOfRun,
} from "../../model/runs/last-run.ts";
import { serviceModeOf } from "../../model/service-mode.ts";
import type { Action } from "./actions.ts";
import { reconcileGlobal } from "./modes/global.ts";
import { reconcileGlobalJob } from "./modes/global-job.ts";
import { failTimedOutRun, stopCancelledRun } from "./modes/job-runs.ts";
import { reconcileReplicated } from "./modes/replicated.ts";
import { reconcileReplicatedJob, splitByIteration } from "./modes/replicated-job.ts";
import type { DecisionContext } from "./new-task.ts";
import type { NodeList } from "./node-list.ts";
import { removeServiceStep, removeTasks } from "./removal.ts";
import { shouldRun, stopTask } from "./task-queries.ts";
import { planWithUnreachableTasks } from "./unreachable/plan-unreachable.ts";

/**
 * Plans the next actions for a service from all of its tasks. Only this function creates tasks and sets desired states,
 * so no two reconcilers can change the same task. Once all actions are applied, it returns none.
 */
export function reconcileService(
  service: Service | undefined,
  tasks: Iterable<Task>,
  nodes: NodeList,
  context: DecisionContext,
): Action[] {
  if (service === undefined) return removeTasks(tasks);
  if (service.pendingDelete) return removeServiceStep(service, tasks, nodes);
  const all = [...tasks];
  return planWithUnreachableTasks(service, all, { nodes, nowMs: context.nowMs }, () =>
    isRolledBackGlobalJob(service)
      ? planByNode(service, all, nodes, context)
      : planTasks(withSpecOfRun(service), all, nodes, context),
  );
}

// A global job's run stays on the nodes that it has reached. The others get the version that was restored.
function planByNode(
  job: Service,
  tasks: readonly Task[],
  nodes: NodeList,
  context: DecisionContext,
): Action[] {
  const restored = tasks.filter((task) => isTaskOfRestoredSpec(job, task));
  const ofRun = tasks.filter((task) => !isTaskOfRestoredSpec(job, task));
  const reached = new Set(splitByIteration(job, ofRun).current.map(({ nodeId }) => nodeId));
  const only = (isReached: boolean): NodeList => ({
    ...nodes,
    all: () => [...nodes.all()].filter(({ id }) => reached.has(id) === isReached),
  });
  return [
    ...planTasks(withSpecOfRun(job), ofRun, only(true), context),
    ...planTasks(withoutLastRun(job), restored, only(false), context),
  ];
}

function planTasks(
  service: Service,
  tasks: readonly Task[],
  nodes: NodeList,
  context: DecisionContext,
): Action[] {
  // Shut the tasks down without removing them, so that slots remember their nodes and a job's completions.
  if (service.stopped) {
    const isDone = (task: Task) =>
      task.desiredState === "COMPLETE" && task.status?.state === "COMPLETE";
    return tasks.filter((task) => shouldRun(task) && !isDone(task)).map(stopTask);
  }
  if (cancellationOf(service) !== "") return stopCancelledRun(service, tasks);
  const exceededMs = service.jobStatus?.exceededLimitMs;
  if (exceededMs) return failTimedOutRun(service, tasks, exceededMs);
  if (awaitsFirstRun(service) || isRunHeld(service)) return [];
  switch (serviceModeOf(service.spec)) {
    case "replicated":
      return reconcileReplicated(service, tasks, nodes, context);
    case "global":
      return reconcileGlobal(service, tasks, nodes, context);
    case "replicatedJob":
      return reconcileReplicatedJob(service, tasks, nodes, context);
    case "globalJob":
      return reconcileGlobalJob(service, tasks, nodes, context);
  }
}
