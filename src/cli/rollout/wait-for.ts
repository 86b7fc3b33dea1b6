import { isAboutVolume } from "../../api/syntax/reasons/kinds.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { pullNoteOf, taskReason, updateReason } from "../../api/wire/reasons.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import { defined } from "../../base/defined.ts";
import type { Dependency } from "../../project/schema/dependencies.ts";
import { Progress as ShownProgress } from "../output/progress.ts";
import { pause } from "../pause.ts";
import { filterQuery, type Session } from "../session.ts";
import { type Convergence, convergenceOf, hasSlots, ofCurrentRun } from "./convergence.ts";
import { taskFailure } from "./task-failure.ts";
import { upToDateTasks } from "./up-to-date-tasks.ts";

const pollMs = 300;

/** The state of a `depends_on` condition. `failed` is the reason why it can no longer be fulfilled. */
export type Progress =
  | "fulfilled"
  | "waiting"
  | { readonly failed: string; readonly taskId?: string };

/**
 * Waits until the dependencies of a service fulfil their conditions. `deployed` has the IDs of the services deployed so
 * far. Rejects when a condition fails or takes too long. Ctrl-C ends the waiting.
 */
export async function waitForDependencies(
  session: Session,
  step: { readonly name: string; readonly dependsOn: readonly Dependency[] },
  deployed: ReadonlyMap<string, string>,
  timeoutMs: number,
): Promise<void> {
  for (const { service, condition } of step.dependsOn) {
    const id = deployed.get(service);
    if (condition === undefined || id === undefined) continue;
    let deadlineMs = session.now() + timeoutMs;
    const shown = new ShownProgress(session);
    for (;;) {
      const progress = await progressOf(session, id, condition);
      if (progress === "fulfilled") break;
      if (progress !== "waiting") {
        throw await taskFailure(
          session,
          `service ${step.name} waits for ${service}: ${progress.failed}`,
          progress.taskId,
        );
      }
      const { notes, isCopying } = await notesOf(session, id);
      if (isCopying) deadlineMs = session.now() + timeoutMs;
      if (session.now() > deadlineMs) {
        throw new Error(
          `service ${step.name} waited ${timeoutMs / 1000} s for ${service} (${condition}); see \`skep service ps ${service}\`, and deploy again`,
        );
      }
      shown.show([`Waiting for service ${service} (${condition})`, ...notes]);
      if (!(await pause(session.interrupted, pollMs))) return;
    }
  }
}

async function notesOf(session: Session, id: string) {
  const filters = filterQuery([], { service: [id], "desired-state": ["running", "ready"] });
  const tasks = await session.client.get<TaskJson[]>("/tasks", { filters });
  const ofVolumes = tasks.filter((task) => isAboutVolume(taskReason(task)));
  const errors = new Set(ofVolumes.map(({ Status }) => Status.Err ?? ""));
  const pulls = tasks.flatMap((task) => pullNoteOf(task) ?? []);
  const isCopying = ofVolumes.some((task) => taskReason(task) === "volume-transfer");
  return { notes: [...errors, ...pulls.slice(0, 1)], isCopying };
}

/** Asks the daemon whether a service fulfils a condition. */
export async function progressOf(
  session: Session,
  id: string,
  condition: NonNullable<Dependency["condition"]>,
): Promise<Progress> {
  const service = await session.client.get<ServiceJson>(`/services/${id}`, { status: true });
  const tasks = await upToDateTasks(session, id);
  const nodes = await session.client.get<NodeJson[]>("/nodes");
  return conditionProgress(condition, service, tasks, nodes);
}

/**
 * Pure: whether a service fulfils a condition. It is started when a task runs or has run. It is healthy when all tasks
 * run, which requires healthy containers, and no update is in progress. It is completed when all tasks have ended
 * successfully.
 */
export function conditionProgress(
  condition: NonNullable<Dependency["condition"]>,
  service: ServiceJson,
  allTasks: readonly TaskJson[],
  nodes: readonly NodeJson[],
): Progress {
  const tasks = ofCurrentRun(service, allTasks);
  const state = convergenceOf(service, tasks, nodes);
  if (state.failure !== undefined)
    return { failed: state.failure, ...defined({ taskId: updateReason(service)?.taskId }) };
  const { Standing } = service;
  if (Standing === undefined) return countedProgress(condition, service, tasks, state);
  const isFulfilled = {
    service_started: Standing.HasStarted,
    service_healthy: state.converged && state.settled,
    service_completed_successfully: Standing.Completed >= Standing.Wanted,
  }[condition];
  if (isFulfilled) return "fulfilled";
  const givenUp = tasks.find(({ ID }) => ID === Standing.GivenUpTaskID);
  return givenUp !== undefined && state.settled ? failedBy(givenUp) : "waiting";
}

// dockerd and older leaders do not judge their services.
function countedProgress(
  condition: NonNullable<Dependency["condition"]>,
  service: ServiceJson,
  tasks: readonly TaskJson[],
  state: Convergence,
): Progress {
  const jobMode = service.Spec.Mode.ReplicatedJob ?? service.Spec.Mode.GlobalJob;
  const ended = tasks.filter(({ Status }) => Status.State === "complete").length;
  switch (condition) {
    case "service_started": {
      const runs = tasks.some(({ Status }) => Status.State === "running");
      return state.wanted === 0 || runs || ended > 0 ? "fulfilled" : "waiting";
    }
    case "service_healthy":
      return state.converged && state.settled && (state.wanted > 0 || isEmptyOnPurpose(service))
        ? "fulfilled"
        : "waiting";
    case "service_completed_successfully": {
      if (jobMode !== undefined)
        return state.converged ? "fulfilled" : waitingOrFailed(service, tasks);
      const wanted = service.Spec.Mode.Replicated?.Replicas ?? Math.max(1, tasks.length);
      return ended >= wanted ? "fulfilled" : waitingOrFailed(service, tasks);
    }
  }
}

// A service without tasks is healthy only with 0 replicas. A global service has no tasks shortly after its creation.
function isEmptyOnPurpose({ Spec: { Mode } }: ServiceJson): boolean {
  return Mode.Replicated?.Replicas === 0;
}

// Whether the service is still waiting for its tasks, or has failed because a failed task gets no replacement.
function waitingOrFailed(service: ServiceJson, tasks: readonly TaskJson[]): Progress {
  const { Condition, MaxAttempts = 0 } = service.Spec.TaskTemplate.RestartPolicy ?? {};
  // A task that was rejected for a fault of its node is replaced whatever the policy says.
  const failed = tasks.filter(
    (task) =>
      task.Status.State === "failed" ||
      (task.Status.State === "rejected" && taskReason(task) !== "node-fault"),
  );
  const slotted = hasSlots(service);
  const slotOf = ({ Slot = 0, NodeID = "" }: TaskJson): string => (slotted ? String(Slot) : NodeID);
  const last = failed.find((task) => {
    if (Condition === "none") return true;
    const attempts = failed.filter((other) => slotOf(other) === slotOf(task)).length;
    return MaxAttempts > 0 && attempts > MaxAttempts;
  });
  return last === undefined ? "waiting" : failedBy(last);
}

function failedBy({ ID, Status }: TaskJson): Progress {
  return { failed: `task ${ID} failed: ${Status.Err ?? "no reason given"}`, taskId: ID };
}
