import type { NodeJson } from "../../rest/wire/node.ts";
import type { ServiceJson } from "../../rest/wire/service.ts";
import type { TaskJson } from "../../rest/wire/task.ts";
import { ApiError } from "../connection/client.ts";
import { escapeControl } from "../output/escape-control.ts";
import { pause } from "../pause.ts";
import { filterQuery, type Session } from "../session.ts";
import { type Convergence, convergenceOf } from "./convergence.ts";
import { isScheduled } from "./skep-labels.ts";
import { taskFailure } from "./task-failure.ts";

const pollMs = 200;
const pollMsMax = 2_000;
/** How long the swarm may be without a leader before the waiting fails. */
const leaderlessMsMax = 30_000;
const defaultMonitorMs = 5_000;

export interface WaitOptions {
  readonly quiet: boolean;
  /** The command requested a rollback, so a rollback is not a failure. */
  readonly rollback?: boolean;
  /** The command forces new tasks, so a scheduled job runs immediately. */
  readonly force?: boolean;
  /** The time at which the waiting ends as with Ctrl-C. */
  readonly untilMs?: number;
}

/**
 * Waits until the service has converged and is stable, and shows the progress. Ctrl-C ends only the waiting.
 * It does not wait for a job that runs on a schedule.
 * Rejects when a job has failed for good, and when the update was paused, or rolled back without `options.rollback`.
 */
export async function waitForService(
  session: Session,
  serviceId: string,
  options: WaitOptions,
): Promise<void> {
  let drawn: readonly string[] = [];
  let stableSince: number | undefined;
  let rolledBackFor: string | undefined;
  for (;;) {
    const startMs = performance.now();
    const { service, state } = await observePatiently(session, serviceId);
    // A slow manager is asked less often, so that it has time for the tasks.
    const pauseMs = Math.min(pollMsMax, Math.max(pollMs, 4 * (performance.now() - startMs)));
    if (isScheduled(service.Spec.Labels ?? {}) && options.force !== true) return;
    if (!options.quiet) drawn = draw(session, state, drawn);
    if (state.failure !== undefined) throw await taskFailure(session, state.failure);
    stableSince = state.converged ? (stableSince ?? session.now()) : undefined;
    const { Spec, UpdateStatus } = service;
    // The message has the reason only while the rollback runs.
    if (UpdateStatus?.State === "rollback_started") rolledBackFor = UpdateStatus.Message;
    const isJob = Spec.Mode.ReplicatedJob !== undefined || Spec.Mode.GlobalJob !== undefined;
    const monitorMs = isJob ? 0 : (Spec.UpdateConfig?.Monitor ?? defaultMonitorMs * 1e6) / 1e6;
    const stable = stableSince !== undefined && session.now() - stableSince >= monitorMs;
    if (state.settled && (stable || (state.converged && state.updateEnded))) {
      if (state.rollback && options.rollback !== true) {
        throw new Error(`service rolled back: ${rolledBackFor ?? UpdateStatus?.Message ?? ""}`);
      }
      if (!options.quiet) session.print(isJob ? "job complete" : `Service ${serviceId} converged`);
      return;
    }
    const isLate = session.now() > (options.untilMs ?? Number.POSITIVE_INFINITY);
    if (isLate || !(await pause(session.interrupted, pauseMs))) {
      session.print(
        `\nOperation continuing in background.\nUse \`skep service ps ${serviceId}\` to check progress.`,
      );
      return;
    }
  }
}

interface Observation {
  readonly service: ServiceJson;
  readonly state: Convergence;
}

/** Waits for an election, because the next leader continues the operation. */
async function observePatiently(session: Session, serviceId: string): Promise<Observation> {
  const deadlineMs = session.now() + leaderlessMsMax;
  for (;;) {
    try {
      return await observe(session, serviceId);
    } catch (error) {
      const isUnavailable = error instanceof ApiError && error.status === 503;
      if (!isUnavailable || session.now() >= deadlineMs) throw error;
      if (!(await pause(session.interrupted, pollMs))) throw error;
    }
  }
}

async function observe(session: Session, serviceId: string): Promise<Observation> {
  const service = await session.client.get<ServiceJson>(`/services/${serviceId}`);
  const filters = filterQuery([], { service: [serviceId], "_up-to-date": ["true"] });
  const tasks = await session.client.get<TaskJson[]>("/tasks", { filters });
  const nodes = await session.client.get<NodeJson[]>("/nodes");
  return { service, state: convergenceOf(service, tasks, nodes) };
}

// On a terminal, the new lines overwrite the previous ones. Otherwise only changed lines of the total and the errors
// are printed.
function draw(
  session: Session,
  state: Convergence,
  drawnBefore: readonly string[],
): readonly string[] {
  const verb = state.rollback ? "rolling back: " : "";
  const head = `${verb}overall progress: ${state.running} out of ${state.wanted} tasks`;
  if (!session.terminal) {
    const printed = [head, ...state.errors.map(escapeControl)];
    for (const line of printed) if (!drawnBefore.includes(line)) session.print(line);
    return printed;
  }
  const up = drawnBefore.length > 0 ? `\u001b[${drawnBefore.length}A\u001b[J` : "";
  const lines = [
    head,
    ...state.lines,
    ...(state.converged ? ["verify: waiting to see that tasks are stable"] : []),
  ];
  const shown = lines.map((line) => escapeControl(line).slice(0, session.columns));
  session.print(`${up}${shown.join("\n")}`);
  return lines;
}
