import { isAboutVolume, isPull } from "../../api/syntax/reasons/kinds.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { pullNoteOf, taskReason, updateReason } from "../../api/wire/reasons.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import type { TaskJson, TaskStateJson } from "../../api/wire/task.ts";

/** More slots than these are not listed one by one. */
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

/** How far the tasks of a service match its spec. */
export interface Convergence {
  readonly wanted: number;
  readonly running: number;
  /** One line for each slot or node; empty when there are more than 20. */
  readonly lines: readonly string[];
  /** The full errors of the slots and nodes whose task does not run, or runs with a problem. */
  readonly errors: readonly string[];
  /** How far the images are, with one line for each node that is fetching one. At most 20. */
  readonly pulls: readonly string[];
  /** Every slot or node runs exactly one task, and that task has the current spec. */
  readonly converged: boolean;
  /** No update is in progress. */
  readonly settled: boolean;
  /** An update or rollback has ended, including its monitor time. */
  readonly updateEnded: boolean;
  /** Set when the update or rollback was paused, which for a job means that it has failed for good. */
  readonly failure?: string;
  /** What the update is waiting for, such as the answers of a canary. */
  readonly note?: string;
  /** The service is being rolled back, or has been. */
  readonly rollback: boolean;
}

/**
 * Pure: the progress of a service. `tasks` are those with its current spec. The leader's judgement decides, and the tasks
 * are counted here only for dockerd and older leaders.
 */
export function convergenceOf(
  service: ServiceJson,
  tasks: readonly TaskJson[],
  nodes: readonly NodeJson[],
): Convergence {
  const job = service.Spec.Mode.ReplicatedJob ?? service.Spec.Mode.GlobalJob;
  const tasksOfRun = ofCurrentRun(service, tasks);
  const current = tasksOfRun.filter(
    ({ DesiredState }) =>
      job !== undefined || DesiredState === "running" || DesiredState === "ready",
  );
  const slotted = hasSlots(service);
  const slotOf = (task: TaskJson): string =>
    slotted ? String(task.Slot ?? 0) : (task.NodeID ?? task.ID);
  const bySlot = new Map<string, TaskJson>();
  for (const task of current.filter((task) => nodeIsUp(task, nodes))) {
    const other = bySlot.get(slotOf(task));
    if (other === undefined || rank(task) < rank(other)) bySlot.set(slotOf(task), task);
  }
  const { Standing } = service;
  const wanted = Standing?.Wanted ?? wantedTasks(service, nodes, bySlot.size);
  const goal: TaskStateJson = job === undefined ? "running" : "complete";
  // A failed task is replaced immediately, so the reason is found in an earlier task of the slot.
  const lastErrors = new Map(
    tasksOfRun
      .filter((task) => (task.Status.Err ?? "") !== "" && !isPull(taskReason(task)))
      .sort((a, b) => Date.parse(a.CreatedAt) - Date.parse(b.CreatedAt))
      .map((task) => [slotOf(task), task]),
  );
  const slots = wanted > linesMax ? [] : slotsOf(service, bySlot, wanted, goal, lastErrors);
  const running =
    Standing?.Ready ?? [...bySlot.values()].filter((task) => task.Status.State === goal).length;
  const { State, Message = "" } = service.UpdateStatus ?? {};
  const paused = State === "paused" ? "update" : State === "rollback_paused" ? "rollback" : "";
  const updateEnded = State === "completed" || State === "rollback_completed";
  const note = State === "updating" ? updateReason(service)?.detail : undefined;
  return {
    wanted,
    running,
    lines: slots.map(
      ({ label, state, shortError }) => `${label}: ${state}${shortError && `   ${shortError}`}`,
    ),
    errors: slots
      .filter(({ error }) => error !== "")
      .map(({ label, error }) => `${label}: ${error}`),
    pulls: pullsOf([...bySlot.values()], nodes),
    converged: running >= wanted && (!slotted || bySlot.size <= wanted),
    settled: State === undefined || updateEnded,
    updateEnded,
    ...(note === undefined ? {} : { note }),
    rollback: State?.startsWith("rollback") ?? false,
    ...(paused === "" ? {} : { failure: job ? Message : `service ${paused} paused: ${Message}` }),
  };
}

/** The tasks without those of a job's earlier runs. */
export function ofCurrentRun(service: ServiceJson, tasks: readonly TaskJson[]): TaskJson[] {
  const iteration = service.JobStatus?.JobIteration.Index ?? 0;
  return tasks.filter((task) => (task.JobIteration?.Index ?? 0) === iteration);
}

// Constraints and paused nodes decide where a global service runs, so the existing tasks tell how many are wanted.
function wantedTasks(service: ServiceJson, nodes: readonly NodeJson[], slotCount: number): number {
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

/**
 * Whether the slots of a service are numbered (from 1, or from 0 for jobs). Global services have one slot on each node.
 */
export function hasSlots({ Spec: { Mode } }: ServiceJson): boolean {
  return Mode.Replicated !== undefined || Mode.ReplicatedJob !== undefined;
}

function nodeIsUp(task: TaskJson, nodes: readonly NodeJson[]): boolean {
  const node = nodes.find(({ ID }) => ID === task.NodeID);
  return node === undefined || node.Status.State !== "down";
}

function rank(task: TaskJson): number {
  const order = stateOrder.indexOf(task.Status.State ?? "new");
  return order < 0 ? stateOrder.length : -order;
}

function slotsOf(
  service: ServiceJson,
  bySlot: ReadonlyMap<string, TaskJson>,
  wanted: number,
  goal: TaskStateJson,
  lastErrors: ReadonlyMap<string, TaskJson>,
): { label: string; state: string; error: string; shortError: string }[] {
  const slotted = hasSlots(service);
  const first = service.Spec.Mode.ReplicatedJob === undefined ? 1 : 0;
  const keys = slotted
    ? Array.from({ length: wanted }, (_, index) => String(first + index))
    : [...bySlot.keys()];
  return keys.map((key, index) => {
    const task = bySlot.get(key);
    const state = task?.Status.State ?? "new";
    const troubled = state === goal ? task : lastErrors.get(key);
    return {
      label: slotted ? `${index + 1}/${wanted}` : key.slice(0, 12),
      state: (task && pullNoteOf(task)) ?? state,
      error: troubled?.Status.Err ?? "",
      shortError: troubled ? shortened(troubled) : "",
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

// A note about a volume ends with the ways out, so it stays whole.
function shortened(task: TaskJson): string {
  const text = task.Status.Err ?? "";
  if (isAboutVolume(taskReason(task))) return text;
  return text.length > errorLengthMax ? `${text.slice(0, errorLengthMax - 1)}…` : text;
}
