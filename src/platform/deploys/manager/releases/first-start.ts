import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import { hasEnded, isUnassigned } from "../../../../manager/orchestrator/task-queries.ts";
import { requestedPathsOf } from "../../../../model/handover/storages.ts";
import { scheduleOf } from "../../../../model/job-schedule.ts";
import { hasSucceeded, releasesOf } from "../../../../model/releases.ts";
import { isJob } from "../../../../model/service-mode.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { evaluateService } from "../../../monitoring/manager/service-status/evaluate-service.ts";
import { lastRunOf } from "./last-run.ts";

// A database initializes itself on its first start. Many applications crash until it is ready, and many databases
// cannot recover from an interrupted initialization.

/** The time allowed for initialization. Without a health check there is no way to tell when it has finished. */
const setupMs = 120_000;

/** The times that depend on all services of a release. */
export interface StartupTimes {
  /** When the last service became ready. A site may need any of them, even without `depends_on`. */
  allUpAtMs(): number;
  /** Until when crashes of a new service are tolerated, because another service may still be initializing. */
  crashGraceUntilMs(step: ReleaseStep): number;
}

/** Evaluates the services once, when the first step asks. The result must not outlive the state of the view. */
export function startupTimesOf(view: StoreView, release: Release, nowMs: number): StartupTimes {
  let allUp: number | undefined;
  let latestFirst: { step: ReleaseStep | undefined; atMs: number }[] | undefined;
  return {
    allUpAtMs() {
      allUp ??= allUpAtMs(view, release, nowMs);
      return allUp;
    },
    crashGraceUntilMs(step) {
      if (step.action !== "STEP_CREATE") return 0;
      latestFirst ??= setupEndsOf(view, release, nowMs)
        .map((atMs, index) => ({ step: release.steps[index], atMs }))
        .sort((a, b) => b.atMs - a.atMs);
      return latestFirst.find((other) => other.step !== step)?.atMs ?? 0;
    },
  };
}

// For each step, until when its service may be initializing.
function setupEndsOf(view: StoreView, release: Release, nowMs: number): number[] {
  const isFirst = isFirstDeploy(view, release);
  return release.steps.map((other) => {
    if (isJob(other)) return 0;
    const service = view.get("service", other.serviceId);
    const isNewWithData = other.action === "STEP_CREATE" && requestedPathsOf(other.spec).length > 0;
    if (service === undefined || !(isFirst || isNewWithData)) return 0;
    const { hasCrashed, ready, wanted, upAtMs, stalledSinceMs } = evaluateService(
      view,
      service,
      nowMs,
    );
    if (hasCrashed) return 0;
    // While the other service is still starting, the grace lasts until that service would time out.
    if (ready < wanted) return Math.min(nowMs, stalledSinceMs) + release.timeoutMs;
    return upAtMs + Math.min(setupMs, release.timeoutMs);
  });
}

/** Whether to leave a service running when a first deploy fails, because it may be initializing its data. */
export function staysForSetup(view: StoreView, release: Release, step: ReleaseStep): boolean {
  if (isJob(step) || requestedPathsOf(step.spec).length === 0 || !isFirstDeploy(view, release))
    return false;
  // The service must not hold on to the data or port of a service that is being restored.
  if (release.steps.some(({ before }) => before !== null)) return false;
  const service = view.get("service", step.serviceId);
  if (service === undefined || lastRunOf(view, service).hasCrashed) return false;
  return view.tasksOfService(service.id).some((task) => !isUnassigned(task) && !hasEnded(task));
}

function isFirstDeploy(view: StoreView, { stack }: Release): boolean {
  return !releasesOf(view, stack).some(hasSucceeded);
}

function allUpAtMs(view: StoreView, { steps }: Release, nowMs: number): number {
  const times = steps.map((step) => {
    const startsNoTasks =
      ["STEP_KEEP", "STEP_RECORD", "STEP_REMOVE"].includes(step.action) || scheduleOf(step);
    const wasAlreadyBroken = Boolean(step.damage);
    if (startsNoTasks || wasAlreadyBroken) return 0;
    const service = step.begunAt && view.get("service", step.serviceId);
    const health = service && evaluateService(view, service, nowMs);
    return health && health.ready >= health.wanted ? health.upAtMs : nowMs;
  });
  return Math.max(...times);
}
