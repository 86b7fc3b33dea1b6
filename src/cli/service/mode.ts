import type { ServiceModeJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { onlyReplicated } from "../../operations/services/set-replicas.ts";
import { invalid, parseChoice, parseCount } from "../../project/values/values.ts";
import type { ServiceFlags } from "./flags.ts";

const onlyReplicatedJob = "omitted, because it applies only to replicated-job services";

/** Returns the service mode that `--mode`, `--replicas` and `--max-concurrent` ask for. */
export function modeOf(flags: ServiceFlags): ServiceModeJson {
  const mode = parseChoice("--mode", flags.mode ?? "replicated", [
    "replicated",
    "global",
    "replicated-job",
    "global-job",
  ]);
  if (flags.replicas !== undefined && mode.startsWith("global")) {
    throw invalid("--replicas", flags.replicas, onlyReplicated);
  }
  if (flags.maxConcurrent !== undefined && mode !== "replicated-job") {
    throw invalid("--max-concurrent", flags.maxConcurrent, onlyReplicatedJob);
  }
  const replicas = parseCount("--replicas", flags.replicas ?? "1");
  switch (mode) {
    case "replicated":
      return { Replicated: { Replicas: replicas } };
    case "global":
      return { Global: {} };
    case "global-job":
      return { GlobalJob: {} };
    case "replicated-job": {
      const concurrent = parseCount(
        "--max-concurrent",
        flags.maxConcurrent ?? flags.replicas ?? "1",
      );
      return { ReplicatedJob: { MaxConcurrent: concurrent, TotalCompletions: replicas } };
    }
  }
}

/** Sets how many tasks of a job run at the same time. Throws INVALID_ARGUMENT for other services. */
export function setMaxConcurrent(spec: ServiceSpecJson, count: number): void {
  if (spec.Mode.ReplicatedJob === undefined) {
    throw invalid("--max-concurrent", String(count), onlyReplicatedJob);
  }
  spec.Mode.ReplicatedJob.MaxConcurrent = count;
}
