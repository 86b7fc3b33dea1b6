import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { hasFailed } from "../../../manager/orchestrator/restart-policy.ts";
import { byAge, createdAtMs, endedByItself } from "../../../manager/orchestrator/task-facts.ts";
import { isUpdating } from "../../../manager/orchestrator/update-status.ts";
import { restartPolicyOf, updateConfigOf } from "../../../model/defaults.ts";
import { scheduleOf } from "../../../model/job-schedule.ts";
import { platformAdvice } from "../../../model/platform.ts";
import { updateReasonOf } from "../../../model/reasons.ts";
import { routesOf } from "../../../model/routes/service-routes.ts";
import { isJob } from "../../../model/service-mode.ts";
import { sameEndpoint, sameTaskSpec } from "../../../model/specs/same-specs.ts";
import { timestampMs } from "../../../model/time.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { isBroken } from "../standing/broken-slot.ts";
import { judgeService, type Standing } from "../standing/judge-service.ts";
import { endText, faultText, titleOf, waitText } from "../standing/texts.ts";
import { type WantedSlots, wantedSlots } from "../standing/wanted-slots.ts";
import { doubtRoutes } from "../traffic/judge-routes.ts";
import { allUpAtMs, patientUntilMs } from "./first-start.ts";
import { excusedSlots } from "./release-terms.ts";

export const completion = "service_completed_successfully";
export const conditions = ["service_started", "service_healthy", completion];

/** A service that was broken is watched at least this long, before it counts as mended. */
const mendedMs = 10_000;

/** Why a release cannot go on. `taskId` is empty if no task is to blame. */
export interface Failure {
  readonly message: string;
  readonly taskId: string;
}

export type Verdict =
  | { readonly kind: "done" }
  | ({ readonly kind: "failed" } & Failure)
  /** Without an event, nothing changes before `untilMs`. */
  | { readonly kind: "working"; readonly untilMs: number; readonly note: string };

/** A wait for a service, which began at `sinceMs`. */
export interface Wait {
  readonly sinceMs: number;
  readonly timeoutMs: number;
  readonly nowMs: number;
  /** Until when tasks that exit and are restarted do not fail the service. */
  readonly patientUntilMs?: () => number;
  /** What was broken before the release is not waited for, once it has shown to be broken still. */
  readonly damage?: ReleaseStep["damage"];
}

/** The service of a step; undefined before it is created, and once it is removed. */
export function serviceOf(view: StoreView, { serviceId }: ReleaseStep): Service | undefined {
  const service = view.get("service", serviceId);
  return service?.pendingDelete ? undefined : service;
}

/** Whether the service runs once for each deploy: a job without a schedule, or a service whose end others wait for. */
export function runsOnce(steps: readonly ReleaseStep[], step: ReleaseStep): boolean {
  if (isJob(step)) return scheduleOf(step) === undefined;
  return steps.some(({ dependsOn }) =>
    dependsOn.some(({ service, condition }) => service === step.name && condition === completion),
  );
}

/** Whether the service has the tasks of this spec. The autoscaler or a user may have changed their number. */
export function hasSpec({ spec }: Service, wanted: ServiceSpec | null): boolean {
  return sameTaskSpec(spec?.task, wanted?.task) && sameEndpoint(spec?.endpoint, wanted?.endpoint);
}

/** The wait for the service of a step, from when that has begun. */
export function waitFor(view: StoreView, release: Release, step: ReleaseStep, nowMs: number) {
  return {
    sinceMs: timestampMs(step.begunAt),
    timeoutMs: release.timeoutMs,
    nowMs,
    damage: step.damage,
    patientUntilMs: () => patientUntilMs(view, release, step, nowMs),
  };
}

/** Pure: judges a step that has given its service a spec. */
export function judgeStep(
  view: StoreView,
  release: Release,
  step: ReleaseStep,
  service: Service,
  nowMs: number,
): Verdict {
  const wait = waitFor(view, release, step, nowMs);
  const state = service.updateStatus?.state ?? "";
  const isRolledBack =
    (release.rollbackTo === 0 && state.startsWith("ROLLBACK")) ||
    updateReasonOf(service)?.kind === "rollback-failed";
  if (isRolledBack) return updateFailure(view, service, wait);
  if (!hasSpec(service, step.spec)) {
    const message = `service ${step.name} was changed by somebody else during the deploy`;
    return { kind: "failed", message, taskId: "" };
  }
  const goal = runsOnce(release.steps, step) ? completion : "stable";
  const verdict = judgeGoal(view, service, goal, wait);
  if (verdict.kind !== "done" || !step.routeCheck || release.ignoresTraffic) return verdict;
  const doubt = doubtRoutes(service, step.routeCheck, {
    upAtMs: judgeService(view, service, nowMs).upAtMs,
    allUpAtMs: allUpAtMs(view, release, nowMs),
    patientUntilMs: wait.patientUntilMs(),
  });
  if (!doubt) return verdict;
  const { isFault, untilMs, note } = doubt;
  if (nowMs < untilMs) return { kind: "working", untilMs, note };
  if (!isFault) return verdict;
  const taskId = tasksSince(view, service, wait).at(-1)?.id ?? "";
  return { kind: "failed", message: `service ${step.name} failed: ${note}`, taskId };
}

/**
 * Pure: whether the service fulfils a condition of `depends_on`, is "updated" (healthy, and no update is under way), or is
 * "stable" (also healthy for its monitor time).
 */
export function judgeGoal(view: StoreView, service: Service, goal: string, wait: Wait): Verdict {
  // A deploy does not start a job that has a schedule.
  if (scheduleOf(service) !== undefined) return { kind: "done" };
  if (!wait.damage) return judgeSlots(view, service, goal, wait);
  const { slots, wanted } = wantedSlots(view, service);
  const excused = slots
    .filter(
      (slot) =>
        (slot.clean.length > 0 || !slot.outdated) && isBroken(view, service, slot, wait.nowMs),
    )
    .slice(0, excusedSlots(wait.damage, wanted));
  const part = {
    slots: slots.filter((slot) => !excused.includes(slot)),
    wanted: wanted - excused.length,
  };
  const verdict = judgeSlots(view, service, goal, wait, part);
  return verdict.kind === "failed" && wait.damage.working === 0 ? { kind: "done" } : verdict;
}

function judgeSlots(
  view: StoreView,
  service: Service,
  goal: string,
  wait: Wait,
  part?: WantedSlots,
): Verdict {
  const standing = judgeService(view, service, wait.nowMs, wait.sinceMs, part);
  const { fault, updateFault, failed } = standing;
  if (updateFault?.kind === "paused") return updateFailure(view, service, wait);
  if (isReached(service, standing, goal)) {
    const untilMs = goal === "stable" ? stableAtMs(service, standing, wait) : 0;
    if (wait.nowMs >= untilMs) return { kind: "done" };
    return { kind: "working", untilMs, note: "watching that the tasks keep running" };
  }
  if (service.stopped) {
    const message = `service ${nameOf(service)} is stopped; run \`skep stack start\` first`;
    return { kind: "failed", message, taskId: "" };
  }
  if (fault?.kind === "replicas" && fault.cause.kind === "no-match") {
    return { kind: "failed", message: faultText(service, standing), taskId: "" };
  }
  const advice = platformAdvice(service.spec?.task, view.all("node"));
  if (advice) return { kind: "failed", message: `${titleOf(service)}: ${advice}`, taskId: "" };
  if (failed !== undefined) return judgeFailure(service, standing, failed, wait);
  return judgeProgress(view, service, standing, goal, wait);
}

function judgeProgress(
  view: StoreView,
  service: Service,
  standing: Standing,
  goal: string,
  wait: Wait,
): Verdict {
  const { sinceMs, timeoutMs, nowMs } = wait;
  const { ready, completed, wanted } = standing;
  const note = waitText(service, standing);
  // A service whose end others wait for is a job in all but its mode.
  const mayEnd = restartPolicyOf(service.spec?.task ?? null).condition !== "RESTART_ANY";
  const isAtWork = goal === completion && mayEnd && ready > completed;
  // Not all that ends a wait causes a decision, so the release also looks again after one timeout.
  const quietMs = isAtWork ? nowMs : Math.min(nowMs, Math.max(sinceMs, standing.quietSinceMs));
  const untilMs = Math.max(
    quietMs + timeoutMs,
    standing.hasCrashed ? (wait.patientUntilMs?.() ?? 0) : 0,
  );
  if (nowMs < untilMs) return { kind: "working", untilMs, note };
  const count = `${ready} of ${wanted} tasks are ready`;
  const blamed = standing.troubled ?? tasksSince(view, service, wait).at(-1);
  const message = `service ${nameOf(service)} has made no progress for ${timeoutMs / 1000} s: ${note || count}${helperAdvice(blamed)}`;
  return { kind: "failed", message, taskId: blamed?.id ?? "" };
}

function judgeFailure(service: Service, { givenUp }: Standing, task: Task, wait: Wait): Verdict {
  // Without `restart`, its file does not count on further attempts.
  const isHelper =
    mayBeHelper(task) && !task.spec?.restart && !service.spec?.endpoint?.ports.length;
  const mayPass = givenUp === undefined && task.status?.state !== "REJECTED" && !isHelper;
  const untilMs = mayPass ? (wait.patientUntilMs?.() ?? 0) : 0;
  if (wait.nowMs >= untilMs) return taskFailure(service, task);
  const note = `${endText(task)}; it is restarted while the other services set themselves up${helperAdvice(task)}`;
  return { kind: "working", untilMs, note };
}

function isReached(service: Service, standing: Standing, goal: string): boolean {
  if (goal === "service_started") return standing.hasStarted;
  if (goal === completion) return standing.completed >= standing.wanted;
  // Dependants begin while the update still watches its last tasks. If one of those fails, so does the release.
  const awaitsUpdate = goal !== "service_healthy" && !isJob(service) && isUpdating(service);
  return standing.ready >= standing.wanted && !awaitsUpdate;
}

// An update has watched its tasks by itself.
function stableAtMs(service: Service, { upAtMs }: Standing, { sinceMs, damage }: Wait): number {
  const { monitorMs } = updateConfigOf(service);
  if (damage && upAtMs >= sinceMs) return upAtMs + Math.max(mendedMs, monitorMs);
  const isWatched = timestampMs(service.updateStatus?.completedAt) >= upAtMs;
  return isWatched || upAtMs < sinceMs ? 0 : upAtMs + monitorMs;
}

// An older leader names the task only until a rollback has completed.
function updateFailure(view: StoreView, service: Service, wait: Wait): Verdict {
  const said = service.updateStatus?.message ?? "";
  const tasks = tasksSince(view, service, wait);
  const task =
    tasks.find(({ id }) => id === updateReasonOf(service)?.taskId) ?? tasks.find(endedByItself);
  if (task !== undefined && endedByItself(task)) return taskFailure(service, task);
  return { kind: "failed", message: `service ${nameOf(service)}: ${said}`, taskId: task?.id ?? "" };
}

function taskFailure(service: Service, task: Task): Verdict {
  const message = `${titleOf(service)} failed: task ${task.id}: ${endText(task)}${helperAdvice(task)}`;
  return { kind: "failed", message, taskId: task.id };
}

// A service with a route has failed when it ends, whatever its restart policy is.
function mayBeHelper(task: Task): boolean {
  return (
    task.status?.state === "COMPLETE" &&
    hasFailed(task) &&
    routesOf(task.serviceAnnotations?.labels).length === 0
  );
}

function helperAdvice(task: Task | undefined): string {
  if (task === undefined || !mayBeHelper(task)) return "";
  const instead = task.spec?.restart ? " in place of its restart policy" : "";
  return `; if it is meant to end, give it restart: "no"${instead}`;
}

function tasksSince(view: StoreView, { id }: Service, { sinceMs }: Wait): Task[] {
  return view
    .tasksOfService(id)
    .filter((task) => createdAtMs(task) >= sinceMs)
    .sort(byAge);
}

function nameOf({ spec }: Service): string {
  return spec?.annotations?.name ?? "";
}
