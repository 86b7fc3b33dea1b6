import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { isGlobalJob, isJob } from "../../../model/service-mode.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { nodesOf } from "../service-reconciler.ts";
import { isCompleted, slotKeysOf, slotsOf } from "../slots.ts";
import { endedByItself, observedState } from "../task-facts.ts";
import type { NodeList } from "./global.ts";
import { ofIteration } from "./replicated-job.ts";

/**
 * The service as users see it. A job that has failed for good is shown as a paused update, because that is the only
 * failure at which Docker's clients stop waiting for a service. This status is not stored.
 */
export function withJobFailure(service: Service, view: StoreView): Service {
  if (!isJob(service)) return service;
  const task = failedForGood(service, view.tasksOfService(service.id), nodesOf(view));
  // A scheduled job that was changed after its run has not been tried as it is now. The status that a rollback stores
  // is hidden, because a job has no rolling update that would complete it.
  if (task === undefined || service.jobStatus?.startedAs) return { ...service, updateStatus: null };
  const reason = task.status?.err || "its node was lost or drained";
  const updateStatus = {
    state: "UPDATE_PAUSED",
    startedAt: service.jobStatus?.lastExecution ?? null,
    completedAt: null,
    reason: { kind: "task-failed", taskId: task.id, detail: "" },
    message: `job ${service.spec?.annotations?.name} failed, and its restart policy allows no further attempt: task ${task.id}: ${reason}`,
  } as const;
  return { ...service, updateStatus };
}

/** Pure: a task that keeps the job's current run from ever completing, because it gets no replacement. */
export function failedForGood(
  service: Service,
  tasks: readonly Task[],
  nodes: NodeList,
): Task | undefined {
  // A global job does not need the nodes that it has lost.
  const isGlobal = isGlobalJob(service);
  const { current } = ofIteration(service, tasks);
  if (!current.some(mayHaveFailed)) return undefined;
  return slotsOf(service, current, nodes, slotKeysOf(service))
    .filter((slot) => slot.finished && !isCompleted(slot))
    .flatMap((slot) => slot.tasks.slice(-1))
    .find((task) => !isGlobal || endedByItself(task));
}

function mayHaveFailed(task: Task): boolean {
  const hasStopped = endedByItself(task) || task.desiredState === "SHUTDOWN";
  return hasStopped && observedState(task) !== "COMPLETE";
}
