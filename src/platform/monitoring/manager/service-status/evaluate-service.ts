import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { createDirtyCheck } from "../../../../manager/orchestrator/dirty.ts";
import { findPermanentlyFailedTask } from "../../../../manager/orchestrator/modes/job-failure.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import {
  endedByItself,
  hasEnded,
  keepsTasks,
  observedState,
  runningAtMs,
  shouldRun,
  specVersionOf,
} from "../../../../manager/orchestrator/task-queries.ts";
import {
  isPaused,
  isRollback,
  isUpdating,
} from "../../../../manager/orchestrator/update-status.ts";
import { awaitsFirstRun, scheduleOf } from "../../../../model/job-schedule.ts";
import { updateReasonOf } from "../../../../model/reasons.ts";
import { releasesOf, stackOfSpec } from "../../../../model/releases.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { currentRevisionOf } from "../../../../model/specs/revisions.ts";
import { sameTaskSpec } from "../../../../model/specs/same-specs.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { type DesiredSlots, desiredSlots, lackOfNodes } from "./desired-slots.ts";
import { crashOf, evaluateSlot, progressTimeoutMs, type SlotVerdict } from "./evaluate-slot.ts";
import type { Cause, Fault, UpdateFault } from "./fault.ts";
import { type Rollout, rolloutOf } from "./rollout.ts";
import { scheduledJobFault } from "./scheduled-job-fault.ts";
import { serviceStalledSinceMs } from "./stalled-since.ts";

/** The health and rollout status of a service. */
export interface ServiceHealth extends Rollout, Health {
  /** The number of slots with a running task, of any spec version. */
  readonly running: number;
  /** Whether the service is at least partly working. Also true if it has completed or is not meant to have tasks. */
  readonly serves: boolean;
  readonly updateFault: UpdateFault | undefined;
  /** The time from which inactivity counts as lack of progress. May be in the future, or infinite. */
  readonly stalledSinceMs: number;
}

interface Health {
  readonly state:
    | "running"
    | "starting"
    | "stopped"
    | "scheduled"
    | "completed"
    | "waiting"
    | "degraded"
    | "down"
    | "crashing"
    | "failed";
  readonly fault?: Fault;
}

/**
 * Evaluates a service's health. Pass `sinceMs`, the time at which it got its spec, if known, because the task history
 * is pruned. `onlySlots` restricts the evaluation to those slots.
 */
export function evaluateService(
  view: StoreView,
  service: Service,
  nowMs: number,
  sinceMs = Number.POSITIVE_INFINITY,
  onlySlots?: DesiredSlots,
): ServiceHealth {
  const taskHealth =
    healthyFastPath(view, service) ??
    evaluateTasks(view, service, onlySlots ?? desiredSlots(view, service), nowMs, sinceMs);
  return {
    ...taskHealth,
    ...functionalFaults(view, service, taskHealth, nowMs),
    updateFault: updateFaultOf(service, nowMs - taskHealth.stalledSinceMs),
  };
}

type TaskHealth = Omit<ServiceHealth, "updateFault">;

/** Detects faults of a service whose tasks run normally: an outage of its routes, or an overdue or failed job run. */
function functionalFaults(
  view: StoreView,
  service: Service,
  { fault, running }: TaskHealth,
  nowMs: number,
): Partial<TaskHealth> {
  if (service.stopped) return {};
  if (service.outage && running > 0)
    return { state: "down", serves: false, fault: { kind: "outage" } };
  const runFault =
    isJob(service) && !fault && scheduledJobFault(service, view.tasksOfService(service.id), nowMs);
  return runFault ? { fault: runFault } : {};
}

function evaluateTasks(
  view: StoreView,
  service: Service,
  { slots, wanted }: DesiredSlots,
  nowMs: number,
  sinceMs: number,
): TaskHealth {
  const rollout = rolloutOf(view, service, { slots, wanted }, sinceMs);
  const verdicts = slots.map((slot) => evaluateSlot(view, service, slot, nowMs));
  const noNodeCause = slots.length === 0 && wanted > 0 ? lackOfNodes(view, service) : undefined;
  if (noNodeCause !== undefined) verdicts.push({ state: "missing", cause: noNodeCause });
  const crashed = slots.map((slot) => crashOf(slot, nowMs)).find(Boolean);
  const health = healthOf(view, service, verdicts, wanted, crashed);
  const running = count(verdicts, "running");
  const isAtRest = ["stopped", "scheduled", "completed"].includes(health.state);
  return {
    ...rollout,
    ...health,
    running,
    serves: !service.stopped && (running > 0 || isAtRest),
    stalledSinceMs: serviceStalledSinceMs(view, service, slots, rollout.upAtMs),
  };
}

function healthOf(
  view: StoreView,
  service: Service,
  verdicts: readonly SlotVerdict[],
  wanted: number,
  crashed: Task | undefined,
): Health {
  if (service.stopped || wasRevertedWithoutRun(view, service)) return { state: "stopped" };
  if (service.lastRun?.cancellation && count(verdicts, "completed") < wanted)
    return { state: scheduleOf(service) ? "scheduled" : "stopped" };
  if (crashed !== undefined) {
    return {
      state: "crashing",
      fault: { kind: "crash-loop", cause: { kind: "failure", task: crashed } },
    };
  }
  const running = count(verdicts, "running");
  // The slots without a running task. One that waits for its volume is reported in preference to the others.
  const shortfalls = verdicts.filter((verdict) => "cause" in verdict);
  const shortfall = shortfalls.find(({ state }) => state === "volume") ?? shortfalls[0];
  const serviceState = running === 0 ? "down" : "degraded";
  const unhealthyState = isJob(service) ? "waiting" : serviceState;
  if (shortfall?.state === "volume")
    return { state: unhealthyState, fault: { kind: "volume", cause: shortfall.cause } };
  if (isJob(service)) return evaluateJob(view, service, verdicts, shortfall?.cause);
  if (shortfall && running < wanted)
    return { state: unhealthyState, fault: { kind: "replicas", cause: shortfall.cause } };
  if (wanted === 0) return { state: "stopped" };
  if (running + count(verdicts, "completed") < wanted) return { state: "starting" };
  return { state: running > 0 ? "running" : "completed" };
}

function evaluateJob(
  view: StoreView,
  job: Service,
  verdicts: readonly SlotVerdict[],
  cause: Cause | undefined,
): Health {
  const task = findPermanentlyFailedTask(job, view.tasksOfService(job.id), nodesOf(view));
  // If a scheduled job was changed after a failed run, the failure does not apply to its current spec.
  const wasChangedSinceRun = Boolean(job.jobStatus?.startedAs);
  if (awaitsFirstRun(job) || (task && wasChangedSinceRun)) return { state: "scheduled" };
  if (task !== undefined) return { state: "failed", fault: { kind: "job-failed", task } };
  // Pending tasks are not a fault while others run, since a large job's tasks queue for capacity.
  if (count(verdicts, "running") > 0) return { state: "running" };
  if (cause !== undefined) return { state: "waiting", fault: { kind: "job-waits", cause } };
  return { state: count(verdicts, "starting") > 0 ? "starting" : "completed" };
}

function updateFaultOf(service: Service, stalledMs: number): UpdateFault | undefined {
  if (isJob(service)) return undefined;
  const { kind, taskId = "" } = updateReasonOf(service) ?? {};
  if (isPaused(service))
    return kind === "on-request" ? { kind: "held" } : { kind: "paused", taskId };
  const isAutomatic =
    currentRevisionOf(service).cause === "CAUSE_AUTOMATIC_ROLLBACK" && kind !== "on-request";
  if (isAutomatic || kind === "rollback-failed") {
    if (isRollback(service)) return { kind: "rolling-back", taskId };
    if (service.updateStatus?.state === "ROLLBACK_COMPLETED")
      return { kind: "rolled-back", taskId };
  }
  return isUpdating(service) && stalledMs > progressTimeoutMs ? { kind: "stuck" } : undefined;
}

/** Fast path for a fully healthy service, which avoids grouping its tasks into slots. */
function healthyFastPath(view: StoreView, service: Service): TaskHealth | undefined {
  const wanted = service.spec?.replicated?.replicas;
  if (!wanted || service.stopped || isUpdating(service) || isPaused(service)) return undefined;
  const isOutdated = createDirtyCheck(service, nodesOf(view));
  const slots = new Set<number>();
  let upAtMs = 0;
  for (const task of view.tasksOfService(service.id)) {
    if (endedByItself(task)) return undefined;
    if (!shouldRun(task)) continue;
    if (
      observedState(task) !== "RUNNING" ||
      isOutdated(task) ||
      !keepsTasks(view.get("node", task.nodeId))
    )
      return undefined;
    slots.add(task.slot);
    upAtMs = Math.max(upAtMs, runningAtMs(task) ?? 0);
  }
  if (slots.size !== wanted) return undefined;
  const counts = { wanted, running: wanted, ready: wanted, completed: 0 };
  return {
    ...counts,
    failed: undefined,
    givenUp: undefined,
    troubled: undefined,
    hasCrashed: false,
    state: "running",
    serves: true,
    hasStarted: true,
    upAtMs,
    stalledSinceMs: upAtMs,
  };
}

/**
 * Whether the service is a one-shot task, such as a migration, that failed a deploy and had its previous spec restored
 * without a run (decision 0082). Its tasks are then irrelevant, and the failed release is reported instead.
 */
function wasRevertedWithoutRun(view: StoreView, service: Service): boolean {
  const tasks = view
    .tasksOfService(service.id)
    .filter((task) => specVersionOf(task) === specVersionOf(service));
  if (tasks.length === 0 || !tasks.every(hasEnded)) return false;
  if (sameTaskSpec(tasks[0]?.spec, service.spec?.task)) return false;
  const releases = releasesOf(view, stackOfSpec(service.spec));
  return releases.some(({ failure }) => tasks.some(({ id }) => id === failure?.taskId));
}

function count(verdicts: readonly SlotVerdict[], expected: SlotVerdict["state"]): number {
  return verdicts.filter(({ state }) => state === expected).length;
}
