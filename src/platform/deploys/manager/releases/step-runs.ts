import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import { runStateOf } from "../../../../manager/orchestrator/runs/run-facts.ts";
import { returnsAsWorker } from "../../../../manager/orchestrator/runs/workers.ts";
import {
  hasStarted,
  isOnDownNode,
  isUnassigned,
} from "../../../../manager/orchestrator/task-queries.ts";
import { stopGracePeriodMs } from "../../../../model/defaults.ts";
import { scheduleOf } from "../../../../model/job-schedule.ts";
import { mayStillRun } from "../../../../model/may-still-run.ts";
import { mayRunOnce } from "../../../../model/runs/last-run.ts";
import { currentRunOf } from "../../../../model/runs/run-history.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { hasSpec, runsOnce, serviceOfStep } from "./evaluate-step.ts";

// What becomes of the runs of a release that is being undone.

/** How long a node may take to stop a task, besides its grace period. After that, the undo goes on without its report. */
const stopSlackMs = 60_000;

/** Whether the step has replaced a script that had completed, as opposed to a worker that had exited with 0. */
export function replacedScript(view: StoreView, step: ReleaseStep, service: Service): boolean {
  return Boolean(step.hadCompleted) && !returnsAsWorker(view, service, step.before);
}

/** Whether the service's last run is one that this step has begun. */
export function hasBegunRun(
  view: StoreView,
  release: Release,
  step: ReleaseStep,
  service: Service,
): boolean {
  if (step.begunAt === null || step.action === "STEP_RECORD" || scheduleOf(service)) return false;
  const isScript =
    runsOnce(release.steps, step) || (replacedScript(view, step, service) && mayRunOnce(step.spec));
  const isOwn = hasSpec(service, step.spec) || currentRunOf(service)?.release === release.number;
  return isScript && isOwn;
}

/**
 * Until when the step's run may go on although the release has failed, or 0. A migration that is stopped may be half
 * done, which is a high price for the fault of another service.
 */
export function mayFinishUntilMs(view: StoreView, release: Release, step: ReleaseStep): number {
  const { failure, timeoutMs } = release;
  const service = serviceOfStep(view, step);
  if (!failure || failure.isCancelled || step.undoneAt || !service) return 0;
  if (!hasBegunRun(view, release, step, service) || runStateOf(view, service) !== "underWay")
    return 0;
  const tasks = view.tasksOfService(service.id);
  const isBlamed = tasks.some(({ id }) => id === failure.taskId);
  const isWorking = tasks.some((task) => hasStarted(task) && mayStillRun(task));
  return isWorking && !isBlamed ? timestampMs(failure.at) + timeoutMs : 0;
}

/** Until when the undo waits for the tasks of the run that it has stopped, or 0. */
export function stopsUntilMs(view: StoreView, step: ReleaseStep): number {
  if (!step.stoppedRun) return 0;
  return unstoppedTasksOf(view, step)
    .filter((task) => !isOnDownNode(task, nodesOf(view)))
    .map(({ spec }) => stopGracePeriodMs(spec) + stopSlackMs)
    .reduce((ms, waitMs) => Math.max(ms, timestampMs(step.undoneAt) + waitMs), 0);
}

/** The tasks of the step's service that have a node, and have not ended. */
export function unstoppedTasksOf(view: StoreView, { serviceId }: ReleaseStep): Task[] {
  return view.tasksOfService(serviceId).filter((task) => !isUnassigned(task) && mayStillRun(task));
}

/** Until when the step must not be undone, because of its own run or that of a service which depends on it. */
export function heldUntilMs(view: StoreView, release: Release): ReadonlyMap<string, number> {
  const held = new Map<string, number>();
  // A step comes after those that it depends on.
  for (const step of release.steps.toReversed()) {
    const untilMs = Math.max(
      held.get(step.name) ?? 0,
      mayFinishUntilMs(view, release, step),
      stopsUntilMs(view, step),
    );
    for (const name of [step.name, ...step.dependsOn.map(({ service }) => service)])
      held.set(name, Math.max(held.get(name) ?? 0, untilMs));
  }
  return held;
}
