import type { JobStatus } from "../../../gen/skep/JobStatus.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { UpdateStatus } from "../../../gen/skep/UpdateStatus.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import { scheduleOf } from "../../../model/job-schedule.ts";
import { updateReasonOf, updateState } from "../../../model/reasons.ts";
import { cancellationOf, specOfRun, withoutLastRun } from "../../../model/runs/last-run.ts";
import {
  withCancelledRun,
  withNewRun,
  withSupersededRun,
} from "../../../model/runs/run-history.ts";
import { isJob } from "../../../model/service-mode.ts";
import { revisionHistoryOf } from "../../../model/specs/revisions.ts";
import { sameContainer, samePlacement } from "../../../model/specs/same-specs.ts";
import { specHistoryOf } from "../../../model/specs/spec-history.ts";
import { toTimestamp } from "../../../model/time.ts";
import { jobIterationOf } from "../new-task.ts";
import type { Authorship } from "../revisions/next-history.ts";
import type { RunEffect, WriteCause } from "./plan-run.ts";

export interface RunWrite extends Authorship {
  readonly cause: WriteCause;
  readonly isScheduled?: boolean;
  /** What the write changes in the spec of the last run. */
  readonly amend?: (spec: ServiceSpec) => ServiceSpec;
  /** The write undoes a release that changed only variables. */
  readonly undoesVariables?: boolean;
}

type NewService = Pick<Service, "spec" | "revisionHistory">;

/**
 * The service to store after a write of its spec. `written` is `stored` with the new spec and revisions, as for a rolling
 * update.
 */
export function withRunEffect(
  stored: Service,
  written: Service,
  effect: RunEffect,
  write: RunWrite,
): Service {
  if (effect === "keep") return withoutRun(stored, written, write);
  if (effect === "stop")
    return withCancellation(withoutRun(stored, written, write), stopReasonOf(write));
  const next = stored.lastRun ? withTasksOfOwnSpec(written) : written;
  if (effect === "update")
    return sameContainer(specOfRun(stored)?.task, next.spec?.task)
      ? next
      : withSupersededRun(next, write.nowMs);
  const jobStatus = isJob(next) ? statusOfRun(jobIterationOf(stored) + 1, write.nowMs) : null;
  return withRecordedRun({ ...next, jobStatus }, write);
}

/** Like `withRunEffect`, for a service that is being created. */
export function withFirstRunEffect<S extends NewService>(
  service: S,
  effect: RunEffect,
  write: RunWrite,
) {
  const jobStatus = isJob(service) ? statusOfRun(0, write.nowMs) : null;
  if (effect === "run") return withRecordedRun({ ...service, jobStatus }, write);
  if (effect !== "stop")
    return { ...service, jobStatus: jobStatus && { ...jobStatus, lastExecution: null } };
  const lastRun = { spec: null, isOtherVersion: false, cancellation: stopReasonOf(write) };
  return { ...service, jobStatus, lastRun };
}

/** The orchestrator stops the tasks of a cancelled run, and makes no further attempt. The first reason stays. */
export function withCancellation(service: Service, reason: string): Service {
  if (cancellationOf(service) !== "") return service;
  const lastRun = { spec: null, isOtherVersion: false, ...service.lastRun, cancellation: reason };
  return withCancelledRun({ ...service, lastRun }, reason);
}

export function stopReasonOf({ cause, release }: Pick<RunWrite, "cause" | "release">): string {
  return cause === "undo" ? `release ${release} was undone` : "its service was rolled back";
}

function statusOfRun(index: number, nowMs: number): JobStatus {
  const now = toTimestamp(nowMs);
  return { jobIteration: { index }, lastExecution: now, lastScheduled: now, startedAs: null };
}

function withRecordedRun<S extends NewService>(service: S, write: RunWrite): S {
  const { nowMs, author, release } = write;
  const cause = release ? "RUN_BY_RELEASE" : "RUN_BY_USER";
  return withNewRun(service, {
    nowMs,
    author,
    release,
    cause: write.isScheduled ? "RUN_BY_SCHEDULE" : cause,
  });
}

// The write may change nothing, so the tasks of the last run must be declared outdated.
function withTasksOfOwnSpec(service: Service): Service {
  const revisionHistory = { ...revisionHistoryOf(service), changedContainer: true };
  return { ...withoutLastRun(service), specVersion: null, revisionHistory };
}

// All that the orchestrator compares with tasks stays as it is. `specVersion` goes on naming the spec of the run.
function withoutRun(stored: Service, written: Service, write: RunWrite): Service {
  const [ran, next] = [specOfRun(stored), written.spec];
  if (ran === null || next === null) return written;
  const spec = specForRemainingAttempts(write.amend?.(ran) ?? ran, next);
  const goesBack = write.cause === "rollback" || write.cause === "undo";
  const undoesOnlyValues =
    write.undoesVariables && ran.task?.container?.image === next.task?.container?.image;
  const isOtherVersion =
    goesBack && !undoesOnlyValues
      ? !sameContainer(spec.task, next.task)
      : Boolean(stored.lastRun?.isOtherVersion);
  // Only a pause concerns a job, whose tasks no update replaces.
  const { updateStatus } = stored;
  const isOver =
    updateStatus?.completedAt || (isJob(stored) && updateStatus?.state !== "UPDATE_PAUSED");
  const unfinishedUpdate = isOver ? null : updateStatus;
  const { changedContainer } = revisionHistoryOf(stored);
  return {
    ...written,
    lastRun: { spec, isOtherVersion, cancellation: cancellationOf(stored) },
    specVersion: stored.specVersion,
    specHistory: {
      ...specHistoryOf(stored),
      fallback: null,
      // Clients that have read the service before this write are out of date.
      scaledVersion: (stored.meta?.version?.index ?? 0) + 1,
    },
    revisionHistory: { ...revisionHistoryOf(written), changedContainer },
    updateStatus: goesBack ? endedRollback(written, write.nowMs) : unfinishedUpdate,
    jobStatus: statusWithoutRun(stored.jobStatus, ran, next, write),
  };
}

// Scaling down still removes tasks. And a run that its service has left behind is not retried without end, since no
// change could heal it: its next attempt is the last.
function specForRemainingAttempts(ran: ServiceSpec, next: ServiceSpec): ServiceSpec {
  const isScaledDown = (next.replicated?.replicas ?? 0) < (ran.replicated?.replicas ?? 0);
  const spec = isScaledDown ? { ...ran, replicated: next.replicated ?? null } : ran;
  const { task } = spec;
  if (!isJob({ spec }) || task === null || sameContainer(task, next.task)) return spec;
  const hasDefaultLimit = scheduleOf({ spec }) !== undefined && task.restart === null;
  if (hasDefaultLimit || restartPolicyOf(task).maxAttempts > 0) return spec;
  const restart = { delay: null, window: null, maxAttempts: 0, condition: "RESTART_NONE" } as const;
  return { ...spec, task: { ...task, restart } };
}

function endedRollback(written: Service, nowMs: number): UpdateStatus | null {
  const status = written.updateStatus;
  if (isJob(written) || status?.state !== "ROLLBACK_STARTED") return null;
  const state = updateState("ROLLBACK_COMPLETED", updateReasonOf(written));
  return { ...status, ...state, completedAt: toTimestamp(nowMs) };
}

// `startedAs` keeps a run from spreading to further nodes or slots, also under a leader that drops `lastRun`.
function statusWithoutRun(
  status: JobStatus | null,
  ran: ServiceSpec,
  next: ServiceSpec,
  { cause, nowMs }: RunWrite,
): JobStatus | null {
  if (status === null || cause === "rotation") return status;
  const globalJobSettings = { maxConcurrent: 0, totalCompletions: 0 };
  const startedAs = status.startedAs ?? ran.replicatedJob ?? globalJobSettings;
  if (scheduleOf({ spec: next }))
    return { ...status, startedAs, lastScheduled: toTimestamp(nowMs) };
  const maySpread = next.replicatedJob
    ? next.replicatedJob.totalCompletions > startedAs.totalCompletions
    : !samePlacement(ran.task?.placement, next.task?.placement);
  return maySpread ? { ...status, startedAs } : status;
}
