import type { Run } from "../../../../gen/skep/Run.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { findPermanentlyFailedTask } from "../../../../manager/orchestrator/modes/job-failure.ts";
import { completionsOf } from "../../../../manager/orchestrator/modes/replicated-job.ts";
import { jobIterationOf } from "../../../../manager/orchestrator/new-task.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import { hasFailed } from "../../../../manager/orchestrator/restart-policy.ts";
import { slotKeysOf, slotsOf } from "../../../../manager/orchestrator/slots.ts";
import {
  byAge,
  createdAtMs,
  hasEnded,
  isComplete,
  isLive,
  isOnDownNode,
  isStopped,
  observedAtMs,
  shouldRun,
  specVersionOf,
} from "../../../../manager/orchestrator/task-queries.ts";
import { restartPolicyOf } from "../../../../model/defaults.ts";
import {
  cancellationOf,
  isTaskOfRestoredSpec,
  withSpecOfRun,
} from "../../../../model/runs/last-run.ts";
import { isOpen, newRun, replacedBySpec, runsOf } from "../../../../model/runs/run-history.ts";
import { desiredReplicas, isGlobal, isGlobalJob, isJob } from "../../../../model/service-mode.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { type RunResult, withResult, withTasks } from "./run-result.ts";

const lostText = "its node was lost or drained";

/** The record of a run that has begun without one, such as under a leader of the previous release. */
export function unrecordedRun(view: StoreView, service: Service): Run | undefined {
  const last = runsOf(service).findLast((run) => !run.oneOff);
  const cause = "RUN_CAUSE_UNKNOWN";
  if (isJob(service)) {
    const [index, nowMs] = [jobIterationOf(service), timestampMs(service.jobStatus?.lastExecution)];
    if (nowMs === 0 || last?.iteration?.index === index) return undefined;
    return { ...newRun(service, { nowMs, cause }), iteration: { index } };
  }
  if ((last && isOpen(last)) || isAlwaysRestarted(service.spec?.task ?? null)) return undefined;
  // Only its exit shows that a service that is not restarted is no server.
  const task = view
    .tasksOfService(service.id)
    .find(
      (candidate) =>
        specVersionOf(candidate) === specVersionOf(service) &&
        isComplete(candidate) &&
        !hasFailed(candidate) &&
        createdAtMs(candidate) > timestampMs(last?.endedAt) &&
        !last?.tasks.some(({ id }) => id === candidate.id),
    );
  if (task === undefined) return undefined;
  const specsAfter = { index: specVersionOf(task) - 1 };
  return { ...newRun(service, { nowMs: createdAtMs(task), cause }), specsAfter };
}

/** Brings a run of a job, or of a service that runs once, up to date. Returns `run` itself if it is. */
export function settleServiceRun(view: StoreView, service: Service, run: Run, nowMs: number): Run {
  const runs = runsOf(service);
  const next = runs.slice(runs.indexOf(run) + 1).find((later) => !later.oneOff);
  // A job's run can go on after its end: a global job gets a new node, or a lost node returns with its task.
  const mayResume =
    run.iteration && !next && run.outcome !== "RUN_CANCELLED" && !cancellationOf(service);
  if (!isOpen(run) && !mayResume) return run;
  const tasks = view
    .tasksOfService(service.id)
    .filter((task) => belongsTo(task, run, next) && !isTaskOfRestoredSpec(service, task))
    .sort(byAge);
  const settled = withTasks(run, tasks);
  const isReplaced = next || (run.specsAfter && isAlwaysRestarted(service.spec?.task ?? null));
  const stopReason = run.stopReason || (isReplaced ? replacedBySpec : cancellationOf(service));
  if (stopReason !== "") {
    const isOver = tasks.every((task) => isStopped(task) || isOnDownNode(task, nodesOf(view)));
    if (!isOver) return settled;
    const task = lastToEnd(tasks.filter(hasEnded));
    return withResult({ ...settled, stopReason }, { outcome: "RUN_CANCELLED", task }, nowMs);
  }
  const result = (run.iteration ? jobResult : onceResult)(view, service, tasks);
  // A stopped service continues its run when it is started.
  if (result && (!service.stopped || result.outcome === "RUN_SUCCEEDED"))
    return withResult(settled, result, nowMs);
  if (!isOpen(run) && !tasks.some(isLive)) return run;
  const error = tasks.findLast(({ status }) => status?.err)?.status?.err;
  return withResult(settled, { outcome: "RUN_OPEN", error }, nowMs);
}

function belongsTo(task: Task, { iteration, specsAfter }: Run, next: Run | undefined): boolean {
  if (iteration) return (task.jobIteration?.index ?? 0) === iteration.index;
  const version = specVersionOf(task);
  const isInRange =
    version > (specsAfter?.index ?? 0) && version <= (next?.specsAfter?.index ?? Infinity);
  return isInRange && !isAlwaysRestarted(task.spec);
}

function jobResult(view: StoreView, job: Service, tasks: readonly Task[]): RunResult | undefined {
  // A task that has failed and should still run may get a replacement.
  if (tasks.some((task) => shouldRun(task) && !isComplete(task))) return undefined;
  const failed = findPermanentlyFailedTask(job, tasks, nodesOf(view));
  if (failed) return failure(failed);
  const completed = tasks.filter(isComplete);
  const awaitsRetry = (task: Task) =>
    hasFailed(task) && !completed.some(({ nodeId }) => nodeId === task.nodeId);
  const isDone = isGlobalJob(job)
    ? completed.length > 0 && !tasks.some(awaitsRetry)
    : completed.length >= completionsOf(job);
  return isDone ? { outcome: "RUN_SUCCEEDED", task: lastToEnd(completed) } : undefined;
}

function onceResult(
  view: StoreView,
  service: Service,
  tasks: readonly Task[],
): RunResult | undefined {
  const ran = withSpecOfRun(service);
  const slots = slotsOf(ran, tasks, nodesOf(view), slotKeysOf(ran));
  const wanted = isGlobal(ran) ? Math.max(1, slots.length) : desiredReplicas(ran);
  const ended = slots.flatMap((slot) => (slot.finished ? slot.tasks.slice(-1) : []));
  if (ended.length < wanted || tasks.some(isLive)) return undefined;
  const failed = ended.find((task) => !isComplete(task));
  return failed ? failure(failed) : { outcome: "RUN_SUCCEEDED", task: lastToEnd(ended) };
}

function failure(task: Task): RunResult {
  return { outcome: "RUN_FAILED", task, error: task.status?.err || lostText };
}

function lastToEnd(tasks: readonly Task[]): Task | undefined {
  return tasks.toSorted((a, b) => observedAtMs(a) - observedAtMs(b)).at(-1);
}

function isAlwaysRestarted(spec: Task["spec"]): boolean {
  return restartPolicyOf(spec).condition === "RESTART_ANY";
}
