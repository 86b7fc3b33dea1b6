import { unreachable } from "../../../base/assert.ts";

/** What a write of a spec does to the service's tasks. */
export type RunEffect =
  /** The service has no runs, or its run goes on under the new spec. The orchestrator replaces outdated tasks. */
  | "update"
  /** A run of the new spec begins, and replaces one that is under way. */
  | "run"
  /** Only the spec is stored. A run that is under way goes on with its own spec. */
  | "keep"
  /** Like "keep", but the run is cancelled. */
  | "stop";

export type WriteCause =
  /** `skep job run`, or the schedule. */
  | "request"
  /** The service is created, or a release begins a step that it has planned to run. */
  | "start"
  | "deploy"
  /** `skep env`. */
  | "variables"
  /** Docker's update of a service, which also serves `scale`, `restart`, `stack deploy` and the console. */
  | "update"
  /** A secret or config gets a new version. */
  | "rotation"
  /** The rollback of a stack or service, whether requested or automatic. */
  | "rollback"
  /** A release has failed, or was cancelled. */
  | "undo";

export type RunState =
  | "underWay"
  /** Its tasks fail, and have attempts left. */
  | "failing"
  /** The service was stopped before the run had completed. */
  | "interrupted"
  | "completed"
  /** It has no attempts left, has timed out, or was cancelled. */
  | "failed";

/** The greatest difference between two specs, in rising order. "size" adds tasks, or changes a job's completions. */
export const specChanges = ["none", "settings", "size", "container", "image", "restart"] as const;
export type SpecChange = (typeof specChanges)[number];

export interface RunFacts {
  readonly cause: WriteCause;
  /** "once" is a service that is no job, but is known to end. */
  readonly kind: "service" | "once" | "job" | "scheduled";
  readonly change: SpecChange;
  readonly state: RunState;
  /** Whether the spec has gone back since the last run. With "otherImage", only its image and variables have. */
  readonly version: "same" | "otherImage" | "other";
}

/** Decides whether a write of a spec asks for a run (decision 0082). */
export function planRun(facts: RunFacts): RunEffect {
  const { cause, kind, change, state, version } = facts;
  if (kind === "service") return "update";
  if (kind === "scheduled")
    return cause === "request" || (cause === "update" && change === "restart") ? "run" : "keep";
  const changesWork = change !== "none" && change !== "settings";
  const hasEnded = state === "completed" || state === "failed";
  switch (cause) {
    case "request":
      return "run";
    case "start":
      return kind === "once" && state === "underWay" && !changesWork ? "update" : "run";
    case "deploy":
      if (changesWork || version !== "same") return "run";
      if (state !== "underWay") return state === "completed" ? "keep" : "run";
      // Other services may wait for this run, which a release does only if it leaves the job alone or has begun the run.
      return change === "none" ? "keep" : planRun({ ...facts, cause: "start" });
    case "variables": {
      // A restored migration must not run on newer data. With another image, it is no longer the restored one.
      const isRestored = version === "other" || (version === "otherImage" && change !== "image");
      return isRestored ? "keep" : planRun({ ...facts, cause: "deploy" });
    }
    case "update": {
      const isRetry = version === "same" && state !== "completed" && state !== "underWay";
      return kind === "job" || changesWork || isRetry ? "run" : "keep";
    }
    case "rotation":
      return "keep";
    case "rollback":
      // What runs in place of a script may be a server, which would otherwise never end.
      return kind === "once" && !hasEnded && changesWork ? "stop" : "keep";
    case "undo":
      return hasEnded ? "keep" : "stop";
    default:
      return unreachable(cause);
  }
}
