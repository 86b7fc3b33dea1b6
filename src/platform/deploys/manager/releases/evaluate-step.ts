import { memoize } from "../../../../base/memoize.ts";
import type { Blocker } from "../../../../gen/skep/Blocker.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { hasFailed } from "../../../../manager/orchestrator/restart-policy.ts";
import {
  byAge,
  createdAtMs,
  endedByItself,
} from "../../../../manager/orchestrator/task-queries.ts";
import { isUpdating } from "../../../../manager/orchestrator/update-status.ts";
import { restartPolicyOf, updateConfigOf } from "../../../../model/defaults.ts";
import { scheduleOf } from "../../../../model/job-schedule.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { platformAdvice } from "../../../../model/platform.ts";
import { updateReasonOf } from "../../../../model/reasons.ts";
import { completionCondition, isAwaited } from "../../../../model/releases.ts";
import { routesOf } from "../../../../model/routes/service-routes.ts";
import { cancellationOf } from "../../../../model/runs/last-run.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { sameEndpoint, sameTaskSpec } from "../../../../model/specs/same-specs.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { isBroken } from "../../../monitoring/manager/service-status/broken-slot.ts";
import {
  type DesiredSlots,
  desiredSlots,
} from "../../../monitoring/manager/service-status/desired-slots.ts";
import {
  evaluateService,
  type ServiceHealth,
} from "../../../monitoring/manager/service-status/evaluate-service.ts";
import { findBlocker } from "../../../monitoring/manager/service-status/find-blocker.ts";
import {
  endText,
  faultText,
  titleOf,
  waitText,
} from "../../../monitoring/manager/service-status/texts.ts";
import { suspectRoutes } from "../../../sites/manager/traffic/evaluate-routes.ts";
import { conflictFailure } from "./file-conflicts.ts";
import type { StartupTimes } from "./first-start.ts";
import { excusedSlots } from "./release-terms.ts";

export const dependsOnConditions = ["service_started", "service_healthy", completionCondition];

/** A previously broken service must stay up at least this long to count as repaired. */
const recoveryWatchMs = 10_000;

/** Why a release cannot go on. `taskId` is empty if no task is to blame. */
export interface Failure {
  readonly message: string;
  readonly taskId: string;
}

export type Verdict =
  | { readonly kind: "done" }
  | ({ readonly kind: "failed" } & Failure)
  /** Evaluate again at `untilMs`, or earlier on a store event. */
  | {
      readonly kind: "working";
      readonly untilMs: number;
      readonly note: string;
      /** Set if the step waits for tasks to become ready. Only clients need the result, so it is computed on demand. */
      readonly findBlocker?: () => Blocker | undefined;
    };

/** A wait for a service, which began at `sinceMs`. */
export interface Wait {
  readonly sinceMs: number;
  readonly timeoutMs: number;
  readonly nowMs: number;
  /** Until when crashing tasks are tolerated, as long as they are restarted. */
  readonly crashGraceUntilMs?: () => number;
  /** The slots that were broken before the release. They are not waited for if they turn out to be still broken. */
  readonly damage?: ReleaseStep["damage"];
}

/** The service of a step; undefined before it is created, and once it is removed. */
export function serviceOfStep(view: StoreView, { serviceId }: ReleaseStep): Service | undefined {
  const service = view.get("service", serviceId);
  return service?.pendingDelete ? undefined : service;
}

/** Whether the step has yet to write its service. */
export function isPending({ action, begunAt }: ReleaseStep): boolean {
  return action !== "STEP_KEEP" && !begunAt;
}

/** Whether the service runs once per deploy: an unscheduled job, or a service whose completion others depend on. */
export function runsOnce(steps: readonly ReleaseStep[], step: ReleaseStep): boolean {
  if (isJob(step)) return scheduleOf(step) === undefined;
  return isAwaited(steps, step.name);
}

/** Compares task and endpoint specs only, because the autoscaler or a user may have changed the replica count. */
export function hasSpec({ spec }: Service, expected: ServiceSpec | null): boolean {
  return spec && expected ? comparerOf(spec)(expected) : isSameSpec(spec, expected);
}

/** Each decision about a release repeats the comparison for all of its steps. */
const comparerOf = memoize((spec: ServiceSpec) =>
  memoize((expected: ServiceSpec) => isSameSpec(spec, expected)),
);

function isSameSpec(a: ServiceSpec | null, b: ServiceSpec | null): boolean {
  return sameTaskSpec(a?.task, b?.task) && sameEndpoint(a?.endpoint, b?.endpoint);
}

/** The wait for a step's service, starting when the step began. */
export function waitOfStep(
  release: Release,
  step: ReleaseStep,
  nowMs: number,
  times: StartupTimes,
) {
  return {
    sinceMs: timestampMs(step.begunAt),
    timeoutMs: release.timeoutMs,
    nowMs,
    damage: step.damage,
    crashGraceUntilMs: () => times.crashGraceUntilMs(step),
  };
}

/** Evaluates whether a release step, which has updated one service, is done, has failed, or is still in progress. */
export function evaluateStep(
  view: StoreView,
  release: Release,
  step: ReleaseStep,
  service: Service,
  nowMs: number,
  times: StartupTimes,
): Verdict {
  const wait = waitOfStep(release, step, nowMs, times);
  const state = service.updateStatus?.state ?? "";
  // A ROLLBACK state means failure only in a deploy (`rollbackTo` is 0). A rollback release causes it on purpose.
  const isRolledBack =
    (release.rollbackTo === 0 && state.startsWith("ROLLBACK")) ||
    updateReasonOf(service)?.kind === "rollback-failed";
  if (isRolledBack) return updateFailure(view, service, wait);
  if (!hasSpec(service, step.spec)) {
    const message = `service ${step.name} was changed by somebody else during the deploy`;
    return { kind: "failed", message, taskId: "" };
  }
  const conflict =
    release.rollbackTo === 0 && conflictFailure(step, tasksSince(view, service, wait));
  if (conflict) return { kind: "failed", ...conflict };
  const goal = runsOnce(release.steps, step) ? completionCondition : "stable";
  const verdict = evaluateGoal(view, service, goal, wait);
  if (verdict.kind !== "done" || !step.routeCheck || release.ignoresTraffic) return verdict;
  // The tasks are up, but the routes of a new service must also respond.
  const suspicion = suspectRoutes(service, step.routeCheck, {
    upAtMs: evaluateService(view, service, nowMs).upAtMs,
    allUpAtMs: times.allUpAtMs(),
    crashGraceUntilMs: wait.crashGraceUntilMs(),
  });
  if (!suspicion) return verdict;
  // Wait until `untilMs` for the routes. After that, a failing route fails the step, but a missing probe result does
  // not.
  const { isFault, untilMs, note } = suspicion;
  if (nowMs < untilMs) return { kind: "working", untilMs, note };
  if (!isFault) return verdict;
  const taskId = tasksSince(view, service, wait).at(-1)?.id ?? "";
  return { kind: "failed", message: `service ${step.name} failed: ${note}`, taskId };
}

/**
 * Evaluates whether the service has reached `goal`: a `depends_on` condition, "updated" (healthy, with no update in
 * progress), or "stable" (also healthy throughout its monitor period).
 */
export function evaluateGoal(view: StoreView, service: Service, goal: string, wait: Wait): Verdict {
  // A deploy does not start a job that has a schedule.
  if (scheduleOf(service) !== undefined) return { kind: "done" };
  if (!wait.damage) return evaluateSlots(view, service, goal, wait);
  // The service was broken before the release, so excuse a matching number of slots that are still broken.
  const { slots, wanted } = desiredSlots(view, service);
  // A slot with only outdated tasks has not tried the new spec yet. `clean` lists the up-to-date tasks.
  const updatedSlots = slots.filter((slot) => slot.clean.length > 0 || !slot.outdated);
  const excused = updatedSlots
    .filter((slot) => isBroken(view, service, slot, wait.nowMs))
    .slice(0, excusedSlots(wait.damage, wanted));
  const requiredSlots = {
    slots: slots.filter((slot) => !excused.includes(slot)),
    wanted: wanted - excused.length,
  };
  const verdict = evaluateSlots(view, service, goal, wait, requiredSlots);
  // A service that had no working slot before the release cannot fail the release.
  return verdict.kind === "failed" && wait.damage.working === 0 ? { kind: "done" } : verdict;
}

/**
 * Evaluates a dependency of a transient release. Nothing will be undone, so this fails only for what is permanent, and
 * "healthy" includes the end of the update. `wait.sinceMs` is when the dependency was written, if `wasWritten`.
 */
export function evaluateDependency(
  view: StoreView,
  service: Service,
  condition: string,
  { wasWritten, ...wait }: Wait & { readonly wasWritten: boolean },
): Verdict {
  if (scheduleOf(service) !== undefined) return { kind: "done" };
  const health = evaluateService(view, service, wait.nowMs);
  const isRolledBack = wasWritten && service.updateStatus?.state.startsWith("ROLLBACK");
  if (isRolledBack || health.updateFault?.kind === "paused")
    return updateFailure(view, service, wait);
  const goal = condition === "service_healthy" ? "updated" : condition;
  if (isReached(service, health, goal)) return { kind: "done" };
  if (health.givenUp && !isUpdating(service)) return taskFailure(service, health.givenUp);
  return evaluateProgress(view, service, health, goal, wait);
}

function evaluateSlots(
  view: StoreView,
  service: Service,
  goal: string,
  wait: Wait,
  requiredSlots?: DesiredSlots,
): Verdict {
  const health = evaluateService(view, service, wait.nowMs, wait.sinceMs, requiredSlots);
  const { fault, updateFault, failed } = health;
  if (updateFault?.kind === "paused") return updateFailure(view, service, wait);
  if (isReached(service, health, goal)) {
    const untilMs = goal === "stable" ? stableAtMs(service, health, wait) : 0;
    if (wait.nowMs >= untilMs) return { kind: "done" };
    return { kind: "working", untilMs, note: "watching that the tasks keep running" };
  }
  if (cancellationOf(service) !== "") {
    const message = `the run of ${titleOf(service)} was stopped: ${cancellationOf(service)}`;
    return { kind: "failed", message, taskId: "" };
  }
  if (service.stopped) {
    const message = `service ${nameOf(service)} is stopped; run \`skep stack start\` first`;
    return { kind: "failed", message, taskId: "" };
  }
  // Fail at once if no node matches the service's constraints or platform, because waiting would not help.
  if (fault?.kind === "replicas" && fault.cause.kind === "no-match") {
    return { kind: "failed", message: faultText(service, health), taskId: "" };
  }
  const advice = platformAdvice(service.spec?.task, view.all("node"));
  if (advice) return { kind: "failed", message: `${titleOf(service)}: ${advice}`, taskId: "" };
  if (failed !== undefined) return evaluateFailure(service, health, failed, wait);
  return evaluateProgress(view, service, health, goal, wait);
}

function evaluateProgress(
  view: StoreView,
  service: Service,
  health: ServiceHealth,
  goal: string,
  wait: Wait,
): Verdict {
  const { sinceMs, timeoutMs, nowMs } = wait;
  const { ready, completed, wanted } = health;
  const note = waitText(service, health);
  // A service whose completion others depend on is treated like a job: it does not time out while it runs.
  const mayEnd = restartPolicyOf(service.spec?.task ?? null).condition !== "RESTART_ANY";
  const isStillRunning = goal === completionCondition && mayEnd && ready > completed;
  // `stalledSinceMs` may be in the future. Cap it at now, so that the step is checked again within one timeout: not
  // every change triggers a reconcile.
  const lastProgressMs = isStillRunning
    ? nowMs
    : Math.min(nowMs, Math.max(sinceMs, health.stalledSinceMs));
  const untilMs = Math.max(
    lastProgressMs + timeoutMs,
    health.hasCrashed ? (wait.crashGraceUntilMs?.() ?? 0) : 0,
  );
  if (nowMs < untilMs)
    return {
      kind: "working",
      untilMs,
      note,
      findBlocker: () => findBlocker(view, service, health, nowMs),
    };
  const count = `${ready} of ${wanted} tasks are ready`;
  const blamed = health.troubled ?? tasksSince(view, service, wait).at(-1);
  const message = `service ${nameOf(service)} has made no progress for ${timeoutMs / 1000} s: ${note || count}${oneShotAdvice(blamed)}`;
  return { kind: "failed", message, taskId: blamed?.id ?? "" };
}

function evaluateFailure(
  service: Service,
  { givenUp }: ServiceHealth,
  task: Task,
  wait: Wait,
): Verdict {
  // A task that exited with 0, without a restart policy or ports, is probably a script, so restarts would not help.
  const isOneShot =
    mayBeOneShot(task) && !task.spec?.restart && !service.spec?.endpoint?.ports.length;
  const mayBeTransient = givenUp === undefined && task.status?.state !== "REJECTED" && !isOneShot;
  const untilMs = mayBeTransient ? (wait.crashGraceUntilMs?.() ?? 0) : 0;
  if (wait.nowMs >= untilMs) return taskFailure(service, task);
  const note = `${endText(task)}; it is restarted while the other services set themselves up${oneShotAdvice(task)}`;
  return { kind: "working", untilMs, note };
}

function isReached(service: Service, health: ServiceHealth, goal: string): boolean {
  if (goal === "service_started") return health.hasStarted;
  if (goal === completionCondition) return health.completed >= health.wanted;
  // Dependent services may start while the update still monitors its last tasks. If one of those fails, so does the
  // release.
  const awaitsUpdate = goal !== "service_healthy" && !isJob(service) && isUpdating(service);
  return health.ready >= health.wanted && !awaitsUpdate;
}

// When the service will have stayed up for long enough to count as stable, or 0 if no wait is needed.
function stableAtMs(
  service: Service,
  { upAtMs }: ServiceHealth,
  { sinceMs, damage }: Wait,
): number {
  const { monitorMs } = updateConfigOf(service);
  const cameUpDuringWait = upAtMs >= sinceMs;
  if (!cameUpDuringWait) return 0;
  if (damage) return upAtMs + Math.max(recoveryWatchMs, monitorMs);
  // A completed update has already monitored its tasks.
  const wasMonitored = timestampMs(service.updateStatus?.completedAt) >= upAtMs;
  return wasMonitored ? 0 : upAtMs + monitorMs;
}

// Falls back to any task that exited, because the status may name none, or one that is gone.
function updateFailure(view: StoreView, service: Service, wait: Wait): Verdict {
  const updateMessage = service.updateStatus?.message ?? "";
  const tasks = tasksSince(view, service, wait);
  const task =
    tasks.find(({ id }) => id === updateReasonOf(service)?.taskId) ?? tasks.find(endedByItself);
  if (task !== undefined && endedByItself(task)) return taskFailure(service, task);
  return {
    kind: "failed",
    message: `service ${nameOf(service)}: ${updateMessage}`,
    taskId: task?.id ?? "",
  };
}

function taskFailure(service: Service, task: Task): Verdict {
  const message = `${titleOf(service)} failed: task ${task.id}: ${endText(task)}${oneShotAdvice(task)}`;
  return { kind: "failed", message, taskId: task.id };
}

// Whether the task exited with 0 and may be a script that is meant to end. A routed service is never meant to end.
function mayBeOneShot(task: Task): boolean {
  return (
    task.status?.state === "COMPLETE" &&
    hasFailed(task) &&
    routesOf(task.serviceAnnotations?.labels).length === 0
  );
}

function oneShotAdvice(task: Task | undefined): string {
  if (task === undefined || !mayBeOneShot(task)) return "";
  const instead = task.spec?.restart ? " in place of its restart policy" : "";
  return `; if it is meant to end, give it restart: "no"${instead}`;
}

function tasksSince(view: StoreView, { id }: Service, { sinceMs }: Wait): Task[] {
  return view
    .tasksOfService(id)
    .filter((task) => createdAtMs(task) >= sinceMs)
    .sort(byAge);
}
