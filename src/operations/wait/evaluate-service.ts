import type { NodeJson } from "../../api/wire/node.ts";
import { isRollbackAbandoned, taskReason } from "../../api/wire/reasons.ts";
import { hasSlots, type ServiceJson, type ServiceSpecJson } from "../../api/wire/service.ts";
import type { TaskJson, TaskStateJson } from "../../api/wire/task.ts";

const stateOrder: readonly TaskStateJson[] = [
  "new",
  "pending",
  "assigned",
  "accepted",
  "preparing",
  "ready",
  "starting",
  "running",
  "complete",
];

/** The status of a service. Only the first three fields are valid if its tasks and the nodes were not supplied. */
export interface ServiceEvaluation {
  /**
   * The state reported by the leader, or else derived from task counts. In that case a job without running tasks is
   * "idle".
   */
  readonly state: string;
  readonly serves: boolean;
  readonly hasFault: boolean;
  readonly desired: number;
  /** The number of running slots or, for a job, completed slots. */
  readonly running: number;
  /** Every slot or node runs exactly one task, and that task has the current spec. */
  readonly converged: boolean;
  /** A task runs or has run. */
  readonly hasStarted: boolean;
  /** Every slot runs, or has done its work and is not restarted. */
  readonly isUp: boolean;
  /** The service has converged, and no update is in progress. */
  readonly isHealthy: boolean;
  readonly hasCompleted: boolean;
  /** A failed task that will not be replaced, so the service can never complete. */
  readonly permanentlyFailedTask: TaskJson | undefined;
}

/**
 * Evaluates a service from `Standing`, the status computed by the leader. Falls back to counting tasks if that is
 * absent, as with dockerd.
 */
export function evaluateService(
  service: ServiceJson,
  allTasks: readonly TaskJson[] = [],
  nodes: readonly NodeJson[] = [],
): ServiceEvaluation {
  const { Standing, Spec } = service;
  const { tasks, bySlot, goal } = currentRunOf(service, allTasks, nodes);
  const desired = Standing?.Wanted ?? desiredTaskCount(service, nodes, bySlot.size);
  const running = Standing?.Ready ?? count(bySlot.values(), goal);
  const hasSurplusSlots = hasSlots(service) && bySlot.size > desired;
  const converged = running >= desired && !hasSurplusSlots;
  const shared = {
    desired,
    running,
    converged,
    isHealthy: converged && isSettled(service),
  };
  if (Standing !== undefined)
    return {
      ...shared,
      state: Standing.State,
      serves: Standing.Serves,
      hasFault: Standing.Problem !== "",
      hasStarted: Standing.HasStarted,
      isUp: Standing.State === "running" || running >= desired,
      hasCompleted: Standing.Completed >= desired,
      permanentlyFailedTask: tasks.find(
        ({ ID }) => isSettled(service) && ID === Standing.GivenUpTaskID,
      ),
    };
  const state = stateFromCounts(service);
  const replicas = Spec.Mode.Replicated?.Replicas;
  const ended = count(tasks, "complete");
  // Task counts cannot distinguish a finished script from an exited server, so go by the restart policy.
  const mayEnd = (Spec.TaskTemplate.RestartPolicy?.Condition ?? "any") !== "any";
  const finishedSlots = mayEnd ? count(newestBySlot(service, tasks).values(), "complete") : 0;
  const requiredCompletions = replicas ?? Math.max(1, tasks.length);
  return {
    ...shared,
    state,
    serves: state !== "down" || mayEnd,
    hasFault: state === "down",
    hasStarted: desired === 0 || count(tasks, "running") + ended > 0,
    isUp: running + finishedSlots >= desired,
    // A global service has no tasks shortly after its creation.
    isHealthy: shared.isHealthy && (desired > 0 || replicas === 0),
    hasCompleted: isJob(Spec) ? converged : ended >= requiredCompletions,
    permanentlyFailedTask: findPermanentFailure(service, tasks),
  };
}

/**
 * Returns the tasks (excluding a job's earlier runs), the most advanced task of each slot, and the state that they
 * should reach.
 */
export function currentRunOf(
  service: ServiceJson,
  all: readonly TaskJson[],
  nodes: readonly NodeJson[],
) {
  const iteration = service.JobStatus?.JobIteration.Index ?? 0;
  const tasks = all.filter((task) => (task.JobIteration?.Index ?? 0) === iteration);
  const goal: TaskStateJson = isJob(service.Spec) ? "complete" : "running";
  const bySlot = new Map<string, TaskJson>();
  for (const task of tasks) {
    const shouldRun = task.DesiredState === "running" || task.DesiredState === "ready";
    if (goal === "running" && !shouldRun) continue;
    if (nodes.some(({ ID, Status }) => ID === task.NodeID && Status.State === "down")) continue;
    const other = bySlot.get(slotOf(service, task));
    if (other === undefined || progressOf(task) > progressOf(other))
      bySlot.set(slotOf(service, task), task);
  }
  return { tasks, bySlot, goal };
}

export function newestBySlot(service: ServiceJson, tasks: TaskJson[]): Map<string, TaskJson> {
  const byAge = tasks.toSorted((a, b) => Date.parse(a.CreatedAt) - Date.parse(b.CreatedAt));
  return new Map(byAge.map((task) => [slotOf(service, task), task]));
}

/** Whether no update is in progress. */
export function isSettled(service: ServiceJson): boolean {
  const endStates = [undefined, "completed", "rollback_completed"];
  return endStates.includes(service.UpdateStatus?.State) || isRollbackAbandoned(service);
}

export function hasEnded({ Status: { State = "new" } }: TaskJson): boolean {
  return ["complete", "shutdown", "failed", "rejected", "remove", "orphaned"].includes(State);
}

export function isJob({ Mode }: ServiceSpecJson): boolean {
  return (Mode.ReplicatedJob ?? Mode.GlobalJob) !== undefined;
}

function stateFromCounts({ Spec, ServiceStatus, JobStatus }: ServiceJson): string {
  const { RunningTasks = 0, DesiredTasks = 0 } = ServiceStatus ?? {};
  if (JobStatus !== undefined) return RunningTasks > 0 ? "running" : "idle";
  // The API does not count the tasks of a global service while they wait for a restart.
  if (DesiredTasks === 0) return Spec.Mode.Global ? "no running tasks" : "stopped";
  if (RunningTasks >= DesiredTasks) return "running";
  return RunningTasks === 0 ? "down" : "degraded";
}

// Constraints and paused nodes limit where a global service runs, so its desired count is inferred from the existing
// tasks.
function desiredTaskCount(
  service: ServiceJson,
  nodes: readonly NodeJson[],
  slotCount: number,
): number {
  const { Replicated, ReplicatedJob, GlobalJob } = service.Spec.Mode;
  if (Replicated !== undefined) return Replicated.Replicas ?? 1;
  if (ReplicatedJob !== undefined) return ReplicatedJob.TotalCompletions ?? 1;
  const constrained = (service.Spec.TaskTemplate.Placement?.Constraints?.length ?? 0) > 0;
  // A job has no monitor time, so without a task it would count as complete before it started.
  if (constrained) return GlobalJob === undefined ? slotCount : Math.max(1, slotCount);
  const eligible = nodes.filter(
    ({ Status, Spec }) => Status.State === "ready" && Spec.Availability === "active",
  ).length;
  return Math.max(eligible, slotCount);
}

function findPermanentFailure(
  service: ServiceJson,
  tasks: readonly TaskJson[],
): TaskJson | undefined {
  const { Condition, MaxAttempts = 0 } = service.Spec.TaskTemplate.RestartPolicy ?? {};
  // A task that was rejected for a fault of its node is replaced whatever the policy says.
  const failed = tasks.filter(
    (task) =>
      task.Status.State === "failed" ||
      (task.Status.State === "rejected" && taskReason(task) !== "node-fault"),
  );
  return failed.find((task) => {
    const attempts = failed.filter((other) => slotOf(service, other) === slotOf(service, task));
    return Condition === "none" || (MaxAttempts > 0 && attempts.length > MaxAttempts);
  });
}

function slotOf(service: ServiceJson, task: TaskJson): string {
  return hasSlots(service) ? String(task.Slot ?? 0) : (task.NodeID ?? task.ID);
}

function count(tasks: Iterable<TaskJson>, state: TaskStateJson): number {
  return [...tasks].filter(({ Status }) => Status.State === state).length;
}

/** Higher for a task that is further along. -1 for one that has failed or was shut down. */
function progressOf(task: TaskJson): number {
  return stateOrder.indexOf(task.Status.State ?? "new");
}
