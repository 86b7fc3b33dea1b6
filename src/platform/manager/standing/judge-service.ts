import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { dirtyTest } from "../../../manager/orchestrator/dirty.ts";
import { failedForGood } from "../../../manager/orchestrator/modes/job-failure.ts";
import { nodesOf } from "../../../manager/orchestrator/node-list.ts";
import {
  endedByItself,
  hasEnded,
  keepsTasks,
  observedState,
  runningAtMs,
  shouldRun,
  specVersionOf,
} from "../../../manager/orchestrator/task-facts.ts";
import { isPaused, isRollback, isUpdating } from "../../../manager/orchestrator/update-status.ts";
import { awaitsFirstRun } from "../../../model/job-schedule.ts";
import { updateReasonOf } from "../../../model/reasons.ts";
import { releasesOf, stackOfSpec } from "../../../model/releases.ts";
import { isJob } from "../../../model/service-mode.ts";
import { sameTaskSpec } from "../../../model/specs/same-specs.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { Cause, Fault, UpdateFault } from "./fault.ts";
import { judgeRuns } from "./judge-runs.ts";
import { crashOf, judgeSlot, patienceMs, type SlotVerdict } from "./judge-slot.ts";
import { quietSinceMs } from "./quiet-since.ts";
import { type Rollout, rolloutOf } from "./rollout.ts";
import { lackOfNodes, type WantedSlots, wantedSlots } from "./wanted-slots.ts";

/** How a service stands. */
export interface Standing extends Rollout, Health {
  /** Slots with a running task, of whichever spec. */
  readonly running: number;
  /** Whether it does its work now, if only in part. So does a service that has completed, or shall have no task. */
  readonly serves: boolean;
  readonly updateFault: UpdateFault | undefined;
  /** From this time on, nothing happening means "no progress". It may lie ahead, or be infinite. */
  readonly quietSinceMs: number;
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
 * Pure: how a service stands. A caller who knows when it got its spec passes `sinceMs`, because tasks are forgotten.
 * With `part`, only those slots are judged.
 */
export function judgeService(
  view: StoreView,
  service: Service,
  nowMs: number,
  sinceMs = Number.POSITIVE_INFINITY,
  part?: WantedSlots,
): Standing {
  const ofTasks =
    plainlyRunning(view, service) ??
    judgeTasks(view, service, part ?? wantedSlots(view, service), nowMs, sinceMs);
  return {
    ...ofTasks,
    ...judgeWork(view, service, ofTasks, nowMs),
    updateFault: updateFaultOf(service, nowMs - ofTasks.quietSinceMs),
  };
}

type OfTasks = Omit<Standing, "updateFault">;

/** Tasks may run as they should, and still not do their work. */
function judgeWork(
  view: StoreView,
  service: Service,
  { fault, running }: OfTasks,
  nowMs: number,
): Partial<OfTasks> {
  if (service.stopped) return {};
  if (service.outage && running > 0)
    return { state: "down", serves: false, fault: { kind: "outage" } };
  const ofRuns =
    isJob(service) && !fault && judgeRuns(service, view.tasksOfService(service.id), nowMs);
  return ofRuns ? { fault: ofRuns } : {};
}

function judgeTasks(
  view: StoreView,
  service: Service,
  { slots, wanted }: WantedSlots,
  nowMs: number,
  sinceMs: number,
): OfTasks {
  const rollout = rolloutOf(view, service, { slots, wanted }, sinceMs);
  const verdicts = slots.map((slot) => judgeSlot(view, service, slot, nowMs));
  const lack = slots.length === 0 && wanted > 0 ? lackOfNodes(view, service) : undefined;
  if (lack !== undefined) verdicts.push({ state: "missing", cause: lack });
  const crashed = slots.map((slot) => crashOf(slot, nowMs)).find(Boolean);
  const health = healthOf(view, service, verdicts, wanted, crashed);
  const running = count(verdicts, "running");
  const isAtRest = ["stopped", "scheduled", "completed"].includes(health.state);
  return {
    ...rollout,
    ...health,
    running,
    serves: !service.stopped && (running > 0 || isAtRest),
    quietSinceMs: quietSinceMs(view, service, slots, rollout.upAtMs),
  };
}

function healthOf(
  view: StoreView,
  service: Service,
  verdicts: readonly SlotVerdict[],
  wanted: number,
  crashed: Task | undefined,
): Health {
  if (service.stopped || wasTakenBack(view, service)) return { state: "stopped" };
  if (crashed !== undefined) {
    return {
      state: "crashing",
      fault: { kind: "crash-loop", cause: { kind: "failure", task: crashed } },
    };
  }
  const running = count(verdicts, "running");
  const lacks = verdicts.filter((verdict) => "cause" in verdict);
  const lack = lacks.find(({ state }) => state === "volume") ?? lacks[0];
  const low = isJob(service) ? "waiting" : running === 0 ? "down" : "degraded";
  if (lack?.state === "volume") return { state: low, fault: { kind: "volume", cause: lack.cause } };
  if (isJob(service)) return judgeJob(view, service, verdicts, lack?.cause);
  if (lack && running < wanted)
    return { state: low, fault: { kind: "replicas", cause: lack.cause } };
  if (wanted === 0) return { state: "stopped" };
  if (running + count(verdicts, "completed") < wanted) return { state: "starting" };
  return { state: running > 0 ? "running" : "completed" };
}

function judgeJob(
  view: StoreView,
  job: Service,
  verdicts: readonly SlotVerdict[],
  cause: Cause | undefined,
): Health {
  const task = failedForGood(job, view.tasksOfService(job.id), nodesOf(view));
  // A scheduled job that was changed after its run has not been tried as it is now.
  if (awaitsFirstRun(job) || (task && job.jobStatus?.startedAs)) return { state: "scheduled" };
  if (task !== undefined) return { state: "failed", fault: { kind: "job-failed", task } };
  // The tasks of a large job wait for each other's places.
  if (count(verdicts, "running") > 0) return { state: "running" };
  if (cause !== undefined) return { state: "waiting", fault: { kind: "job-waits", cause } };
  return { state: count(verdicts, "starting") > 0 ? "starting" : "completed" };
}

function updateFaultOf(service: Service, quietMs: number): UpdateFault | undefined {
  if (isJob(service)) return undefined;
  const { kind, taskId = "" } = updateReasonOf(service) ?? {};
  if (isPaused(service))
    return kind === "on-request" ? { kind: "held" } : { kind: "paused", taskId };
  // Only a rollback that nobody has asked for discards the spec that it undoes.
  if (service.previousSpec === null || kind === "rollback-failed") {
    if (isRollback(service)) return { kind: "rolling-back", taskId };
    if (service.updateStatus?.state === "ROLLBACK_COMPLETED")
      return { kind: "rolled-back", taskId };
  }
  return isUpdating(service) && quietMs > patienceMs ? { kind: "stuck" } : undefined;
}

/** The usual case, which is told without sorting the tasks into slots. */
function plainlyRunning(view: StoreView, service: Service): OfTasks | undefined {
  const wanted = service.spec?.replicated?.replicas;
  if (!wanted || service.stopped || isUpdating(service) || isPaused(service)) return undefined;
  const isDirty = dirtyTest(service, nodesOf(view));
  const slots = new Set<number>();
  let upAtMs = 0;
  for (const task of view.tasksOfService(service.id)) {
    if (endedByItself(task)) return undefined;
    if (!shouldRun(task)) continue;
    if (
      observedState(task) !== "RUNNING" ||
      isDirty(task) ||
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
    quietSinceMs: upAtMs,
  };
}

/**
 * Whether it is a migration that has failed a deploy. It has got its former spec back without a run (decision 0082), so
 * its tasks say nothing about it any more. The release is the problem then.
 */
function wasTakenBack(view: StoreView, service: Service): boolean {
  const tasks = view
    .tasksOfService(service.id)
    .filter((task) => specVersionOf(task) === specVersionOf(service));
  if (tasks.length === 0 || !tasks.every(hasEnded)) return false;
  if (sameTaskSpec(tasks[0]?.spec, service.spec?.task)) return false;
  const releases = releasesOf(view, stackOfSpec(service.spec));
  return releases.some(({ failure }) => tasks.some(({ id }) => id === failure?.taskId));
}

function count(verdicts: readonly SlotVerdict[], wanted: SlotVerdict["state"]): number {
  return verdicts.filter(({ state }) => state === wanted).length;
}
