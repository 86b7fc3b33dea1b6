import { isAboutVolume } from "../../api/syntax/reasons/kinds.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { pullNoteOf, taskReason, updateReason } from "../../api/wire/reasons.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import { defined } from "../../base/defined.ts";
import { filterQuery, type Session } from "../../cli/session.ts";
import type { Dependency } from "../../project/schema/dependencies.ts";
import { progressReporter } from "../progress.ts";
import type { OperationSession } from "../session.ts";
import { awaitOutcome, type Observation, throwUnlessDone } from "./await-outcome.ts";
import { convergenceOf } from "./convergence.ts";
import { observeService } from "./observe.ts";
import type { GracePeriods } from "./outcome.ts";

/** The state of a `depends_on` condition. `failed` is the reason why it can no longer be fulfilled. */
export type ConditionState =
  "fulfilled" | "waiting" | { readonly failed: string; readonly taskId?: string };

/**
 * Waits until the dependencies of a service fulfil their conditions. `deployed` has the IDs of the services deployed so
 * far. Rejects when a condition fails, is blocked or takes too long. Ctrl-C ends the waiting.
 */
export async function waitForDependencies(
  session: Session,
  step: { readonly name: string; readonly dependsOn: readonly Dependency[] },
  deployed: ReadonlyMap<string, string>,
  timeoutMs: number,
  graceMs: GracePeriods,
): Promise<void> {
  for (const { service, condition } of step.dependsOn) {
    const id = deployed.get(service);
    if (condition === undefined || id === undefined) continue;
    let deadlineMs = session.now() + timeoutMs;
    const showProgress = progressReporter(session);
    const observe = async (): Promise<Observation<undefined>> => {
      const { service: dependency, tasks, nodes } = await observeService(session, id);
      const state = evaluateCondition(condition, dependency, tasks, nodes);
      const value = undefined;
      if (state === "fulfilled") return { change: { kind: "done" }, value };
      if (state !== "waiting") {
        const message = `service ${step.name} waits for ${service}: ${state.failed}`;
        return { change: { kind: "failed", message, taskId: state.taskId }, value };
      }
      const { notes, isCopying } = await fetchWaitReasons(session, id);
      // Time spent on transferring a volume does not count.
      if (isCopying) deadlineMs = session.now() + timeoutMs;
      if (session.now() > deadlineMs) {
        const message = `service ${step.name} waited ${timeoutMs / 1000} s for ${service} (${condition}); see \`skep service ps ${service}\`, and deploy again`;
        return { change: { kind: "failed", message }, value };
      }
      showProgress([`Waiting for service ${service} (${condition})`, ...notes]);
      return { change: { kind: "working", blockers: [dependency.Standing?.Blocker] }, value };
    };
    const { outcome } = await awaitOutcome(session, observe, { graceMs });
    const note = `service ${step.name} is blocked by ${service}, so it and those after it were not deployed`;
    await throwUnlessDone(session, outcome, note);
    if (outcome === undefined) return;
  }
}

async function fetchWaitReasons(session: Session, id: string) {
  const filters = filterQuery([], { service: [id], "desired-state": ["running", "ready"] });
  const tasks = await session.client.tasks.list({ filters });
  const volumeTasks = tasks.filter((task) => isAboutVolume(taskReason(task)));
  const errors = new Set(volumeTasks.map(({ Status }) => Status.Err ?? ""));
  const pulls = tasks.flatMap((task) => pullNoteOf(task) ?? []);
  const isCopying = volumeTasks.some((task) => taskReason(task) === "volume-transfer");
  return { notes: [...errors, ...pulls.slice(0, 1)], isCopying };
}

/** Asks the daemon whether a service fulfils a condition. */
export async function fetchConditionState(
  session: OperationSession,
  id: string,
  condition: NonNullable<Dependency["condition"]>,
): Promise<ConditionState> {
  const { service, tasks, nodes } = await observeService(session, id);
  return evaluateCondition(condition, service, tasks, nodes);
}

/** Whether a service fulfils a condition. */
export function evaluateCondition(
  condition: NonNullable<Dependency["condition"]>,
  service: ServiceJson,
  tasks: readonly TaskJson[],
  nodes: readonly NodeJson[],
): ConditionState {
  const state = convergenceOf(service, tasks, nodes);
  if (state.failure !== undefined)
    return { failed: state.failure, ...defined({ taskId: updateReason(service)?.taskId }) };
  const { HasStarted, Completed = 0, GivenUpTaskID } = service.Standing ?? {};
  const isFulfilled = {
    service_started: HasStarted,
    service_healthy: state.converged && state.settled,
    service_completed_successfully: Completed >= state.desired,
  }[condition];
  if (isFulfilled) return "fulfilled";
  const failed = tasks.find(({ ID }) => state.settled && ID === GivenUpTaskID);
  if (failed === undefined) return "waiting";
  const { ID, Status } = failed;
  return { failed: `task ${ID} failed: ${Status.Err ?? "no reason given"}`, taskId: ID };
}
