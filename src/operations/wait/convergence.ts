import { isAboutVolume, isPull } from "../../api/syntax/reasons/kinds.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { isSettled, pullNoteOf, taskReason, updateReason } from "../../api/wire/reasons.ts";
import { hasSlots, isJob, type ServiceJson } from "../../api/wire/service.ts";
import type { TaskJson, TaskStateJson } from "../../api/wire/task.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { truncated } from "../../client/text/units.ts";

/** With more slots than this, they are not listed individually. */
const linesMax = 20;
const errorLengthMax = 75;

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

/** The leader's counts for a service, plus the details for its progress display. */
export interface Convergence {
  readonly desired: number;
  /** The number of running slots or, for a job, completed slots. */
  readonly running: number;
  /** Every slot or node runs exactly one task, and that task has the current spec. */
  readonly converged: boolean;
  /** One line for each slot or node; empty when there are more than 20. */
  readonly lines: readonly string[];
  /** The full errors of the slots and nodes whose task does not run, or runs with a problem. */
  readonly errors: readonly string[];
  /** Image pull progress, one line per node. At most 20. */
  readonly pulls: readonly string[];
  /** No update is in progress. */
  readonly settled: boolean;
  /** An update or rollback has ended, including its monitor time. */
  readonly updateEnded: boolean;
  /** Some slots run, and all others wait for a node. */
  readonly lacksOnlyNodes: boolean;
  /** Set if the update or rollback was paused. For a job, this means permanent failure. */
  readonly failure?: string;
  /** What the update is waiting for, such as a canary's results. */
  readonly note?: string;
  /** The service is being rolled back, or has been. */
  readonly rollback: boolean;
}

/** The progress of a service that was read with its status. `tasks` have its current spec. Throws FAILED_PRECONDITION. */
export function convergenceOf(
  service: ServiceJson,
  tasks: readonly TaskJson[],
  nodes: readonly NodeJson[],
): Convergence {
  if (service.Standing === undefined)
    throw failedPrecondition(
      `service ${service.Spec.Name} is written, but the daemon does not report its status; with a daemon that is not Skep's, add --detach`,
    );
  const { Wanted: desired, Ready: running } = service.Standing;
  const { tasks: currentTasks, bySlot, goal } = currentRunOf(service, tasks, nodes);
  // A failed task is replaced immediately, so the reason is found in an earlier task of the slot.
  const withErrors = currentTasks.filter((task) => task.Status.Err && !isPull(taskReason(task)));
  const lastErrors = newestBySlot(service, withErrors);
  const slots = desired > linesMax ? [] : slotsOf(service, bySlot, desired, goal, lastErrors);
  const { State, Message = "" } = service.UpdateStatus ?? {};
  const isPaused = State === "paused" || State === "rollback_paused";
  const operation = State === "paused" ? "update" : "rollback";
  const failure = isJob(service.Spec) ? Message : `service ${operation} paused: ${Message}`;
  const note = State === "updating" ? updateReason(service)?.detail : undefined;
  const pending = [...bySlot.values()].filter(
    ({ Status }) => Status.State === "pending" && Status.Err,
  );
  return {
    desired,
    running,
    converged: running >= desired && !(hasSlots(service) && bySlot.size > desired),
    lacksOnlyNodes: running > 0 && running + pending.length >= desired,
    lines: slots.map(
      ({ label, state, shortError }) => `${label}: ${state}${shortError && `   ${shortError}`}`,
    ),
    errors: slots
      .filter(({ error }) => error !== "")
      .map(({ label, error }) => `${label}: ${error}`),
    pulls: pullsOf([...bySlot.values()], nodes),
    settled: isSettled(service),
    updateEnded: State !== undefined && isSettled(service),
    ...(note === undefined ? {} : { note }),
    rollback: State?.startsWith("rollback") ?? false,
    ...(isPaused ? { failure } : {}),
  };
}

function slotsOf(
  service: ServiceJson,
  bySlot: ReadonlyMap<string, TaskJson>,
  desired: number,
  goal: TaskStateJson,
  lastErrors: ReadonlyMap<string, TaskJson>,
): { label: string; state: string; error: string; shortError: string }[] {
  const slotted = hasSlots(service);
  // A job's slots are numbered from 0, and a service's from 1.
  const firstSlot = service.Spec.Mode.ReplicatedJob === undefined ? 1 : 0;
  const keys = slotted
    ? Array.from({ length: desired }, (_, index) => String(firstSlot + index))
    : [...bySlot.keys()];
  return keys.map((key, index) => {
    const task = bySlot.get(key);
    const state = task?.Status.State ?? "new";
    const errorSource = state === goal ? task : lastErrors.get(key);
    return {
      label: slotted ? `${index + 1}/${desired}` : key.slice(0, 12), // Without slots, the key is a node ID.
      state: (task && pullNoteOf(task)) ?? state,
      error: errorSource?.Status.Err ?? "",
      shortError: errorSource ? shortErrorOf(errorSource) : "",
    };
  });
}

function pullsOf(tasks: readonly TaskJson[], nodes: readonly NodeJson[]): string[] {
  const lines = new Map<string, string>();
  for (const task of tasks) {
    const { NodeID = "" } = task;
    const note = pullNoteOf(task);
    if (note === undefined) continue;
    const hostname = nodes.find(({ ID }) => ID === NodeID)?.Description.Hostname;
    lines.set(NodeID, hostname === undefined ? note : `${hostname}: ${note}`);
  }
  return [...lines.values()].slice(0, linesMax);
}

// Volume errors end with their remedies, so they are never truncated.
function shortErrorOf(task: TaskJson): string {
  const text = task.Status.Err ?? "";
  return isAboutVolume(taskReason(task)) ? text : truncated(text, errorLengthMax);
}

/**
 * Returns the tasks (excluding a job's earlier runs), the most advanced task of each slot, and the state that they
 * should reach.
 */
function currentRunOf(service: ServiceJson, all: readonly TaskJson[], nodes: readonly NodeJson[]) {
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

function newestBySlot(service: ServiceJson, tasks: TaskJson[]): Map<string, TaskJson> {
  const byAge = tasks.toSorted((a, b) => Date.parse(a.CreatedAt) - Date.parse(b.CreatedAt));
  return new Map(byAge.map((task) => [slotOf(service, task), task]));
}

function slotOf(service: ServiceJson, task: TaskJson): string {
  return hasSlots(service) ? String(task.Slot ?? 0) : (task.NodeID ?? task.ID);
}

/** Higher for a task that is further along. -1 for one that has failed or was shut down. */
function progressOf(task: TaskJson): number {
  return stateOrder.indexOf(task.Status.State ?? "new");
}
