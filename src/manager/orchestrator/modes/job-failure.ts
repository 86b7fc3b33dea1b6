import type { FailedRun } from "../../../gen/skep/FailedRun.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { awaitsRunText, cancellationOf } from "../../../model/runs/last-run.ts";
import { isGlobalJob, isJob } from "../../../model/service-mode.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { type NodeList, nodesOf } from "../node-list.ts";
import { isCompleted, slotKeysOf, slotsOf } from "../slots.ts";
import { endedByItself, observedAtMs, observedState } from "../task-queries.ts";
import { runningSinceMs } from "./job-runs.ts";
import { splitByIteration } from "./replicated-job.ts";

/**
 * Returns the service as clients see it. A permanently failed job is shown as a paused update, because that is the only
 * failure that makes Docker clients stop waiting. This status is not stored.
 */
export function withJobFailure(service: Service, view: StoreView): Service {
  if (!isJob(service)) return service;
  const task = findPermanentlyFailedTask(service, view.tasksOfService(service.id), nodesOf(view));
  // `startedAs` is set if a scheduled job was updated after its run, so the failure is not the current spec's. Also
  // hide the status stored by a rollback: jobs have no rolling update that would ever complete it.
  if (task === undefined || service.jobStatus?.startedAs) return { ...service, updateStatus: null };
  const startedAt = service.jobStatus?.lastExecution ?? null;
  // The failure is not that of the restored spec, and Docker's clients must not wait for a run of it.
  if (service.lastRun?.isOtherVersion) {
    const done = { state: "UPDATE_COMPLETED", message: awaitsRunText, completedAt: null } as const;
    return { ...service, updateStatus: { ...done, startedAt } };
  }
  const reason = task.status?.err || "its node was lost or drained";
  const failure = `failed${service.jobStatus?.exceededLimitMs ? "" : ", and its restart policy allows no further attempt"}: task ${task.id}: ${reason}`;
  const cancellation = cancellationOf(service);
  const updateStatus = {
    state: "UPDATE_PAUSED",
    startedAt,
    completedAt: null,
    reason: { kind: "task-failed", taskId: task.id, detail: "" },
    message: `job ${service.spec?.annotations?.name} ${cancellation ? `was stopped: ${cancellation}` : failure}`,
  } as const;
  return { ...service, updateStatus };
}

/** A task that keeps the job's current run from ever completing, because it gets no replacement. */
export function findPermanentlyFailedTask(
  service: Service,
  tasks: readonly Task[],
  nodes: NodeList,
): Task | undefined {
  const { current } = splitByIteration(service, tasks);
  if (!current.some(mayHaveFailed)) return undefined;
  // A run that has timed out or was cancelled gets no replacements at all. Report its latest failure.
  if (service.jobStatus?.exceededLimitMs || cancellationOf(service) !== "")
    return current.filter(mayHaveFailed).sort((a, b) => observedAtMs(b) - observedAtMs(a))[0];
  // A slot is `finished` when its restart policy allows no further task.
  const finalAttempts = slotsOf(service, current, nodes, slotKeysOf(service))
    .filter((slot) => slot.finished && !isCompleted(slot))
    .flatMap((slot) => slot.tasks.slice(-1));
  // A global job can complete without its lost nodes.
  return isGlobalJob(service) ? finalAttempts.find(endedByItself) : finalAttempts[0];
}

/** Explains why a scheduled job's current run did not complete. Called when the next run starts. */
export function failedRunOf(job: Service, view: StoreView): FailedRun | undefined {
  if (job.jobStatus?.startedAs || cancellationOf(job) !== "") return undefined;
  const tasks = view.tasksOfService(job.id);
  const failed = findPermanentlyFailedTask(job, tasks, nodesOf(view));
  if (failed) return { cause: failed.status?.err || "its node was lost or drained" };
  if (runningSinceMs(job, tasks) === undefined) return undefined;
  const { current } = splitByIteration(job, tasks);
  const error = current.findLast(({ status }) => status?.err)?.status?.err;
  return { cause: error ?? "it had not ended when the next run replaced it" };
}

function mayHaveFailed(task: Task): boolean {
  const hasStopped = endedByItself(task) || task.desiredState === "SHUTDOWN";
  return hasStopped && observedState(task) !== "COMPLETE";
}
