import type { Run } from "../../gen/skep/Run.ts";
import type { RunCause } from "../../gen/skep/RunCause.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { timestampMs, toTimestamp } from "../time.ts";

/**
 * How many ended runs a service retains: this many of its own, and as many one-off commands. Older ones are dropped.
 */
export const endedRunsMax = 10;

export const replacedBySpec = "a new spec has replaced it";

/** The parts of a service that its runs are made from. A service that is not stored yet has them too. */
export type RunOwner = Pick<Service, "spec"> &
  Partial<Pick<Service, "meta" | "jobStatus" | "revisionHistory" | "runs">>;

/** Who asks for a run, and when. */
export interface RunOrigin {
  readonly nowMs: number;
  readonly cause: RunCause;
  readonly author?: string | undefined;
  readonly release?: number | undefined;
}

/** The service's runs, oldest first. */
export function runsOf(service: RunOwner): readonly Run[] {
  return service.runs?.runs ?? [];
}

export function isOpen(run: Run): boolean {
  return run.outcome === "RUN_OPEN";
}

/** The run in progress of a job, or of a service that runs once. One-off commands do not count. */
export function currentRunOf(service: RunOwner): Run | undefined {
  const last = runsOf(service).findLast((run) => !run.oneOff);
  return last && isOpen(last) && last.stopReason === "" ? last : undefined;
}

export function runNameOf({ spec }: RunOwner, { id }: Pick<Run, "id">): string {
  return `${spec?.annotations?.name}-${id}`;
}

/** Records that the service, with the spec and iteration that are about to be stored, begins a run. */
export function withNewRun<S extends RunOwner>(service: S, origin: RunOrigin): S {
  const { jobStatus, meta } = service;
  const kind = jobStatus
    ? { iteration: { index: jobStatus.jobIteration?.index ?? 0 } }
    : { specsAfter: { index: meta?.version?.index ?? 0 } };
  const run = { ...newRun(service, origin), ...kind };
  const replaced = withCancelledRun(service, `run ${runNameOf(service, run)} has replaced it`);
  return withRuns(service, [...runsOf(replaced), run]);
}

/** Records why the current run is being stopped. It ends when its tasks have stopped. */
export function withCancelledRun<S extends RunOwner>(service: S, stopReason: string): S {
  const current = currentRunOf(service);
  return current ? withRun(service, { ...current, stopReason }) : service;
}

/** Ends the current run at once, because a rolling update takes its tasks over. */
export function withSupersededRun<S extends RunOwner>(service: S, nowMs: number): S {
  const current = currentRunOf(service);
  if (current === undefined) return service;
  const endedAt = toTimestamp(nowMs);
  const stopReason = replacedBySpec;
  return withRun(service, { ...current, stopReason, outcome: "RUN_CANCELLED", endedAt });
}

/** Replaces the run that has the same id. */
export function withRun<S extends RunOwner>(service: S, changed: Run): S {
  return withRuns(
    service,
    runsOf(service).map((run) => (run.id === changed.id ? changed : run)),
  );
}

/** Replaces all runs, and retains the open ones and those that ended last. */
export function withRuns<S extends RunOwner>(service: S, runs: readonly Run[]): S {
  const surplus = [true, false].flatMap((isOneOff) =>
    runs
      .filter((run) => !isOpen(run) && Boolean(run.oneOff) === isOneOff)
      .sort((a, b) => timestampMs(a.endedAt) - timestampMs(b.endedAt))
      .slice(0, -endedRunsMax),
  );
  return { ...service, runs: { runs: runs.filter((run) => !surplus.includes(run)) } };
}

/** A run of the service's current spec that has no kind and no tasks yet. */
export function newRun(service: RunOwner, origin: RunOrigin): Run {
  return {
    id: nextRunId(service, origin.nowMs),
    createdAt: toTimestamp(origin.nowMs),
    author: origin.author ?? "",
    cause: origin.cause,
    release: origin.release ?? 0,
    revision: service.revisionHistory?.revisions.at(-1)?.number ?? 0,
    image: service.spec?.task?.container?.image ?? "",
    tasks: [],
    stopReason: "",
    outcome: "RUN_OPEN",
    endedAt: null,
    error: "",
  };
}

// A counter would begin anew in a service that is created again, and a printed name would then mean another run.
function nextRunId(service: RunOwner, nowMs: number): string {
  const lastMs = Number.parseInt(runsOf(service).at(-1)?.id ?? "0", 36);
  return Math.max(Math.floor(nowMs), lastMs + 1).toString(36);
}
