import { isDeepStrictEqual } from "node:util";
import type { Release } from "../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { updateConfigOf } from "../../model/defaults.ts";
import { scheduleOf } from "../../model/job-schedule.ts";
import { isJob } from "../../model/service-mode.ts";
import { timestampMs } from "../../model/time.ts";
import type { StoreView } from "../../store/store-view.ts";
import { isCopyNote } from "../../syntax/volume-note.ts";
import { byAge, createdAtMs, endedByItself } from "../orchestrator/task-facts.ts";
import { isUpdating } from "../orchestrator/updates/update.ts";
import { isPaused } from "../orchestrator/updates/update-status.ts";
import { patientUntilMs } from "./first-start.ts";
import { type Standing, standingOf } from "./standing.ts";

export const completion = "service_completed_successfully";
export const conditions = ["service_started", "service_healthy", completion];

/** The status of an update that goes on with `service resume`. */
const waitsForPerson = /paused on request$|service resume/;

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
  return (
    isDeepStrictEqual(spec?.task, wanted?.task) &&
    isDeepStrictEqual(spec?.endpoint, wanted?.endpoint)
  );
}

/** Pure: judges a step that has given its service a spec. */
export function judgeStep(
  view: StoreView,
  release: Release,
  step: ReleaseStep,
  service: Service,
  nowMs: number,
): Verdict {
  const wait = {
    sinceMs: timestampMs(step.begunAt),
    timeoutMs: release.timeoutMs,
    nowMs,
    patientUntilMs: () => patientUntilMs(view, release, step),
  };
  const state = service.updateStatus?.state ?? "";
  const isRolledBack = release.rollbackTo === 0 && state.startsWith("ROLLBACK");
  if (isRolledBack) return updateFailure(view, service, wait);
  if (!hasSpec(service, step.spec)) {
    const message = `service ${step.name} was changed by somebody else during the deploy`;
    return { kind: "failed", message, taskId: "" };
  }
  return judgeService(view, service, runsOnce(release.steps, step) ? completion : "stable", wait);
}

/** Pure: whether the service fulfils a condition of `depends_on`, or is "stable": healthy for its monitor time. */
export function judgeService(view: StoreView, service: Service, goal: string, wait: Wait): Verdict {
  const standing = standingOf(view, service, wait.sinceMs);
  const isHeld = waitsForPerson.test(service.updateStatus?.message ?? "");
  if (isPaused(service) && !isHeld) return updateFailure(view, service, wait);
  if (isReached(service, standing, goal)) {
    const untilMs = goal === "stable" ? stableAtMs(service, standing, wait) : 0;
    if (wait.nowMs >= untilMs) return { kind: "done" };
    return { kind: "working", untilMs, note: "watching that the tasks keep running" };
  }
  if (service.stopped) {
    const message = `service ${nameOf(service)} is stopped; run \`skep stack start\` first`;
    return { kind: "failed", message, taskId: "" };
  }
  if (standing.failed !== undefined) return judgeFailure(service, standing, standing.failed, wait);
  const error = standing.troubled?.status?.err ?? "";
  const said = isUpdating(service) || isHeld ? (service.updateStatus?.message ?? "") : "";
  const note = error || (/^(update in progress|manually)/.test(said) ? "" : said);
  if (isHeld || isCopyNote(error)) {
    return { kind: "working", untilMs: Number.POSITIVE_INFINITY, note };
  }
  const untilMs = quietSinceMs(service, standing, wait) + wait.timeoutMs;
  if (wait.nowMs < untilMs) return { kind: "working", untilMs, note };
  const count = `${standing.ready} of ${standing.wanted} tasks are ready`;
  const message = `service ${nameOf(service)} has made no progress for ${wait.timeoutMs / 1000} s: ${note || count}`;
  const blamed = standing.troubled ?? tasksSince(view, service, wait).at(-1);
  return { kind: "failed", message, taskId: blamed?.id ?? "" };
}

function judgeFailure(service: Service, { hasGivenUp }: Standing, task: Task, wait: Wait): Verdict {
  const mayPass = !hasGivenUp && task.status?.state !== "REJECTED";
  const patientMs = mayPass ? (wait.patientUntilMs?.() ?? 0) : 0;
  const untilMs = Math.min(patientMs, wait.sinceMs + wait.timeoutMs);
  if (wait.nowMs >= untilMs) return taskFailure(service, task);
  const note = `${task.status?.err || "it has ended"}; it is restarted while the other services set themselves up`;
  return { kind: "working", untilMs, note };
}

// An update pauses between its tasks, and one that has just been resumed has not moved a task yet.
function quietSinceMs(service: Service, { movedAtMs }: Standing, { sinceMs }: Wait): number {
  const lastMs = Math.max(sinceMs, movedAtMs);
  if (!isUpdating(service)) return lastMs;
  const { delayMs, monitorMs } = updateConfigOf(service);
  return Math.max(lastMs, timestampMs(service.meta?.updatedAt)) + delayMs + monitorMs;
}

function isReached(service: Service, standing: Standing, goal: string): boolean {
  if (goal === "service_started") return standing.hasStarted;
  if (goal === completion) return standing.completed >= standing.wanted;
  return standing.ready >= standing.wanted && (isJob(service) || !isUpdating(service));
}

// An update has watched its tasks by itself.
function stableAtMs(service: Service, { upAtMs }: Standing, { sinceMs }: Wait): number {
  const isWatched = timestampMs(service.updateStatus?.completedAt) >= upAtMs;
  return isWatched || upAtMs < sinceMs ? 0 : upAtMs + updateConfigOf(service).monitorMs;
}

// The status names the task only until a rollback has completed.
function updateFailure(view: StoreView, service: Service, wait: Wait): Verdict {
  const said = service.updateStatus?.message ?? "";
  const tasks = tasksSince(view, service, wait);
  const task = tasks.find(({ id }) => said.includes(id)) ?? tasks.find(endedByItself);
  if (task !== undefined && endedByItself(task)) return taskFailure(service, task);
  return { kind: "failed", message: `service ${nameOf(service)}: ${said}`, taskId: task?.id ?? "" };
}

function taskFailure(service: Service, task: Task): Verdict {
  const plain = endedByItself(task) ? "it has ended" : "its node was lost or drained";
  const noun = isJob(service) ? "job" : "service";
  const message = `${noun} ${nameOf(service)} failed: task ${task.id}: ${task.status?.err || plain}`;
  return { kind: "failed", message, taskId: task.id };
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
