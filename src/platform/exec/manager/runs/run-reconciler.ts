import type { Run } from "../../../../gen/skep/Run.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { Action } from "../../../../manager/orchestrator/actions.ts";
import { changesOf } from "../../../../manager/orchestrator/apply-action.ts";
import { isComplete, shouldRun } from "../../../../manager/orchestrator/task-queries.ts";
import { isOpen, runsOf, withRuns } from "../../../../model/runs/run-history.ts";
import type { Reconciler } from "../../../../store/reconcile-loop.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { settleOneOffRun } from "./one-off-runs.ts";
import { settleServiceRun, unrecordedRun } from "./service-runs.ts";

/** A service with more tasks than this is written at most once in `restMs`, instead of once for each task. */
const manyTasks = { count: 20, restMs: 500 };

/** Records the tasks and results of runs, and stops and removes the tasks of detached commands. Keys are service ids. */
export const runReconciler: Reconciler = {
  name: "runs",
  *keysOf(event, view) {
    if (event.table === "service") yield event.object.id;
    if (event.table === "task") {
      const service = view.get("service", ownerIdOf(event.object));
      if (service && (service.runs || isComplete(event.object))) yield service.id;
    }
    if (event.table === "node") {
      for (const service of view.all("service")) if (runsOf(service).some(isOpen)) yield service.id;
    }
  },
  *allKeys(view) {
    for (const { id } of view.all("service")) yield id;
    for (const task of detachedTasks(view)) yield ownerIdOf(task);
  },
  reconcile(view, key, { nowMs }) {
    const stored = view.get("service", key);
    const service = stored && !stored.pendingDelete ? settleRuns(view, stored, nowMs) : undefined;
    const stops = detachedTasks(view)
      .filter((task) => ownerIdOf(task) === key)
      .flatMap((task) => planStop(task, service ? runsOf(service) : []));
    const changes = changesOf(stops, nowMs);
    if (service && service !== stored) changes.unshift((tx) => tx.update("service", service));
    const isLarge = view.tasksOfService(key).length > manyTasks.count;
    return { changes, restMs: isLarge ? manyTasks.restMs : 0 };
  },
};

/** The tasks of all detached commands. */
export function detachedTasks(view: StoreView): Task[] {
  return view.tasksOfService("").filter(({ spec }) => spec?.oneOff?.isDetached);
}

/** Brings all runs of the service up to date. Returns `stored` itself if they are. */
export function settleRuns(view: StoreView, stored: Service, nowMs: number): Service {
  const added = unrecordedRun(view, stored);
  const service = added ? withRuns(stored, [...runsOf(stored), added]) : stored;
  const runs = runsOf(service).map((run) => {
    if (!run.oneOff) return settleServiceRun(view, service, run, nowMs);
    const task = view.get("task", run.oneOff.taskId);
    return settleOneOffRun(run, { task, node: view.get("node", task?.nodeId ?? "") }, nowMs);
  });
  const isSettled = runs.every((run, index) => run === runsOf(service)[index]);
  return isSettled ? service : withRuns(service, runs);
}

// A removed task also gets its stop signal and grace period, and its node retains its log.
function planStop(task: Task, runs: readonly Run[]): Action[] {
  if (task.desiredState === "REMOVE") return [];
  const run = runs.find(({ oneOff }) => oneOff?.taskId === task.id);
  if (!run || !isOpen(run)) return [{ kind: "setDesired", taskId: task.id, desired: "REMOVE" }];
  const mustStop = run.stopReason !== "" && shouldRun(task);
  return mustStop ? [{ kind: "setDesired", taskId: task.id, desired: "SHUTDOWN" }] : [];
}

function ownerIdOf({ spec, serviceId }: Task): string {
  return spec?.oneOff?.serviceId ?? serviceId;
}
