import type { JobRunJson, RunState } from "../../../api/wire/run.ts";
import type { Run } from "../../../gen/skep/Run.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { nameOf } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { runNameOf } from "../../../model/runs/run-history.ts";
import { timestampJson } from "../fields/time.ts";

const causes = {
  RUN_CAUSE_UNKNOWN: "unknown",
  RUN_BY_USER: "user",
  RUN_BY_RELEASE: "release",
  RUN_BY_SCHEDULE: "schedule",
} as const;
const endStates = {
  RUN_SUCCEEDED: "succeeded",
  RUN_FAILED: "failed",
  RUN_CANCELLED: "cancelled",
} as const;

export function runJson(service: Service, run: Run): JobRunJson {
  return {
    Name: runNameOf(service, run),
    Service: nameOf(service),
    ServiceID: service.id,
    Stack: stackOfSpec(service.spec),
    Kind: kindOf(run),
    Cause: causes[run.cause],
    Release: run.release,
    Author: run.author,
    Revision: run.revision,
    Image: run.image,
    ...(run.oneOff && { Command: run.oneOff.command }),
    State: stateOf(service, run),
    CreatedAt: timestampJson(run.createdAt),
    ...(run.endedAt && { EndedAt: timestampJson(run.endedAt) }),
    ...(typeof run.exitCode === "number" && { ExitCode: run.exitCode }),
    ...(run.error && { Error: run.error }),
    ...(run.stopReason && { StopReason: run.stopReason }),
    Tasks: run.tasks.map(({ id, nodeId }) => ({ ID: id, NodeID: nodeId })),
  };
}

function kindOf({ oneOff, iteration }: Run): JobRunJson["Kind"] {
  if (oneOff) return oneOff.isDetached ? "detached" : "attached";
  return iteration ? "job" : "service";
}

function stateOf({ stopped }: Service, { outcome, stopReason, oneOff, tasks }: Run): RunState {
  if (outcome !== "RUN_OPEN") return endStates[outcome];
  if (stopReason !== "") return "stopping";
  if (stopped && !oneOff) return "paused";
  return tasks.length > 0 ? "running" : "pending";
}
