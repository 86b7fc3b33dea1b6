import { pauseCommands } from "../../api/syntax/reasons/pause-commands.ts";
import { isUpdatePaused, updateReason } from "../../api/wire/reasons.ts";
import { isJob, type ServiceJson } from "../../api/wire/service.ts";
import { isScheduled } from "../../project/values/skep-labels.ts";
import { progressReporter } from "../progress.ts";
import { type OperationSession, warning } from "../session.ts";
import {
  awaitOutcome,
  type Observation,
  routesOfServices,
  throwUnlessDone,
} from "./await-outcome.ts";
import { type Convergence, convergenceOf } from "./convergence.ts";
import { observeService } from "./observe.ts";
import { type ChangeState, serviceGraceMs } from "./outcome.ts";
import { awaitStops, type NodeTasks, warnOfUnreachable } from "./unconfirmed-stops.ts";

const defaultMonitorMs = 5_000;
/** With the default heartbeat, a node partitioned before the command started is marked down within this time. */
const nodeTimeoutMs = 17_000;

export interface WaitOptions {
  readonly quiet: boolean;
  /** The command requested a rollback, so a rollback is not a failure. */
  readonly rollback?: boolean;
  /** The command forces new tasks, so a scheduled job runs immediately. */
  readonly force?: boolean;
  /** Deadline after which the wait stops without an error, as on Ctrl-C. */
  readonly untilMs?: number | undefined;
}

/** How a wait has ended without an error. It "continues" in the cluster after Ctrl-C or the deadline. */
export type WaitEnd = { readonly kind: "service-awaited"; readonly name: string } & (
  | { readonly end: "continues" | "stopped" }
  | {
      readonly end: "converged" | "job-complete";
      /** Names the unreachable nodes that may still run old tasks. */
      readonly caveat: string | undefined;
      /** The nodes whose old tasks have not stopped yet. */
      readonly stops: readonly NodeTasks[];
    }
);

/**
 * Waits until the service has converged, is stable and has its routes, and reports the progress. Ctrl-C ends only the
 * waiting. It does not wait for a job that runs on a schedule. Rejects when the service is blocked, when a job or task has
 * failed permanently, and when the update was paused, or rolled back without `options.rollback`.
 */
export async function waitForService(
  session: OperationSession<WaitEnd>,
  serviceId: string,
  options: WaitOptions,
): Promise<void> {
  const { quiet, untilMs } = options;
  const showProgress = progressReporter(session);
  const stopsDueMs = Math.min(session.now() + nodeTimeoutMs, untilMs ?? Number.POSITIVE_INFINITY);
  let stableSinceMs: number | undefined;
  let rollbackReason: string | undefined;
  const observe = async (): Promise<Observation<[ServiceJson, Convergence?]>> => {
    const { service, tasks, nodes } = await observeService(session, serviceId);
    const awaitsSchedule = isScheduled(service.Spec.Labels ?? {}) && options.force !== true;
    if (service.Stopped || awaitsSchedule) return { change: { kind: "done" }, value: [service] };
    // The write has begun no run, so the tasks are those of an earlier one.
    if (service.AwaitsRun && (options.rollback || !isJob(service.Spec))) {
      const { State, Message } = service.UpdateStatus ?? {};
      const isRolledBack = State === "rollback_completed" && !options.rollback;
      const message = `service rolled back without a run: ${Message}`;
      return {
        change: isRolledBack ? { kind: "failed", message } : { kind: "done" },
        value: [service],
      };
    }
    const state = convergenceOf(service, tasks, nodes);
    if (!quiet) showProgress(...progressLines(state));
    stableSinceMs = state.converged ? (stableSinceMs ?? session.now()) : undefined;
    // The message has the reason only while the rollback runs.
    if (service.UpdateStatus?.State === "rollback_started")
      rollbackReason = service.UpdateStatus.Message;
    const stableMs = stableSinceMs === undefined ? -1 : session.now() - stableSinceMs;
    const change =
      failureOf(service, state, tasks.length > 0) ??
      changeOf(service, state, stableMs, options.rollback ? undefined : { rollbackReason });
    return { change, routes: routesOfServices([service]), value: [service, state] };
  };
  // With a deadline, a service that does not run is not an error.
  const graceMs = untilMs === undefined ? serviceGraceMs : {};
  const { outcome, value } = await awaitOutcome(session, observe, { graceMs, untilMs });
  const [service, state] = value;
  const advised =
    outcome?.kind === "failed"
      ? { ...outcome, advice: await adviceAfterPause(session, service) }
      : outcome;
  await throwUnlessDone(session, advised, () => blockedNote(session, service));
  const kind = "service-awaited";
  if (outcome === undefined) return session.emit({ kind, name: serviceId, end: "continues" });
  if (service.Stopped) return session.emit({ kind, name: service.Spec.Name, end: "stopped" });
  if (state === undefined) return;
  // Wait for the old tasks to stop. With --quiet, check only once.
  const stops = await awaitStops(session, service.ID, quiet ? 0 : stopsDueMs);
  reportEnd(session, service, state, stops, options);
}

/** Says what becomes of a change that is blocked. */
export async function blockedNote(
  { client }: OperationSession,
  { ID, Spec, UpdateStatus }: ServiceJson,
): Promise<string> {
  const note = `service ${Spec.Name} is blocked, and the cluster keeps trying`;
  if (UpdateStatus?.State !== "updating") return note;
  const revisions = await client.services.revisions(ID).catch(() => []);
  const current = revisions.find(({ IsCurrent }) => IsCurrent);
  if (current === undefined) return note;
  return `${note}; to undo the update, run "skep service rollback ${Spec.Name} --if-revision ${current.Number}"`;
}

async function adviceAfterPause(
  { client }: OperationSession,
  service: ServiceJson,
): Promise<string | undefined> {
  if (isJob(service.Spec) || !isUpdatePaused(service)) return undefined;
  const revisions = await client.services.revisions(service.ID).catch(() => []);
  const [current, target] = [
    revisions.find(({ IsCurrent }) => IsCurrent),
    revisions.find(({ IsTarget }) => IsTarget),
  ];
  const isUndoable =
    current?.Cause === "update" && current.Outcome !== "completed" && !target?.IsCurrent;
  return (
    current &&
    pauseCommands(service.Spec.Name, current.Number, isUndoable ? target?.Number : undefined)
  );
}

// `stableMs` is how long the service has been converged, or -1. `unrequested` is set unless the command is a rollback.
function changeOf(
  { Spec, UpdateStatus, Standing }: ServiceJson,
  state: Convergence,
  stableMs: number,
  unrequested: { readonly rollbackReason: string | undefined } | undefined,
): ChangeState {
  const monitorNanos = Spec.UpdateConfig?.Monitor ?? defaultMonitorMs * 1e6;
  const isStable = stableMs >= (isJob(Spec) ? 0 : monitorNanos / 1e6);
  // The leader has already monitored a finished update. Do not wait for tasks that fit on no node.
  const isUpdateDone = state.updateEnded && (state.converged || state.lacksOnlyNodes);
  if (!state.settled || !(isStable || isUpdateDone))
    return { kind: "working", blockers: [Standing?.Blocker] };
  if (!state.rollback || unrequested === undefined) return { kind: "done" };
  const reason = unrequested.rollbackReason ?? UpdateStatus?.Message ?? "";
  return { kind: "failed", message: `service rolled back: ${reason}` };
}

function reportEnd(
  session: OperationSession<WaitEnd>,
  { ID, Spec }: ServiceJson,
  state: Convergence,
  stops: readonly NodeTasks[],
  { quiet }: WaitOptions,
): void {
  const caveat = warnOfUnreachable(session, `service ${Spec.Name}`, stops);
  if (!state.converged)
    session.emit(
      warning(
        `service ${Spec.Name} runs ${state.running} of ${state.desired} tasks, and the others fit on no node; see \`skep service ps ${Spec.Name}\``,
      ),
    );
  if (!state.converged || quiet) return;
  const end = isJob(Spec) ? "job-complete" : "converged";
  session.emit({ kind: "service-awaited", name: ID, end, caveat, stops });
}

function failureOf(
  service: ServiceJson,
  state: Convergence,
  hasTasks: boolean,
): ChangeState | undefined {
  // The leader is about to undo a paused rollback, unless its tasks recover. Wait for that outcome.
  if (service.UpdateStatus?.AwaitsFallback) return undefined;
  const { kind, taskId } = updateReason(service) ?? {};
  if (state.updateEnded && kind === "rollback-failed") {
    const message = `the earlier version of service ${service.Spec.Name} does not start, so the one that ran is back`;
    return { kind: "failed", message, taskId };
  }
  if (state.failure !== undefined) return { kind: "failed", message: state.failure, taskId };
  // `Standing` is the leader's evaluation of the service. Its `GivenUpTaskID` is a task that will not be restarted.
  const { Standing, JobStatus } = service;
  if (!Standing?.Problem || JobStatus !== undefined || !state.settled) return undefined;
  const hasNoNode =
    service.Spec.Mode.Global !== undefined && !hasTasks && Standing.State === "down";
  if (Standing.GivenUpTaskID === "" && !hasNoNode) return undefined;
  return { kind: "failed", message: Standing.Problem, taskId: Standing.GivenUpTaskID };
}

// A log gets only the total, the transfers of images and the errors.
function progressLines(state: Convergence): [lines: string[], logLines: string[]] {
  const verb = state.rollback ? "rolling back: " : "";
  const head = `${verb}overall progress: ${state.running} out of ${state.desired} tasks`;
  const note = state.note?.split("; ") ?? [];
  const verify =
    state.converged && note.length === 0 ? ["verify: waiting to see that tasks are stable"] : note;
  return [
    [head, ...(state.lines.length > 0 ? state.lines : state.pulls), ...verify],
    [head, ...state.pulls, ...state.errors, ...note],
  ];
}
