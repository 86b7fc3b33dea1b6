import type { ResourcesJson, TaskSpecJson, UpdateConfigJson } from "../../rest/wire/service.ts";
import {
  parseBytes,
  parseChoice,
  parseCount,
  parseCpus,
  parseDuration,
  parseLabels,
  parseRatio,
} from "../input/values.ts";
import type { ServiceFlags } from "./flags.ts";

/**
 * Applies the flags for resources, restarts, placement and logging that `service create` and `service update` have in
 * common.
 */
export function applyTaskFlags(task: TaskSpecJson, flags: ServiceFlags): void {
  applyResources(task, flags);
  applyRestartFlags(task, flags);
  if (flags.replicasMaxPerNode !== undefined) {
    const MaxReplicas = parseCount("--replicas-max-per-node", flags.replicasMaxPerNode);
    task.Placement = { ...task.Placement, MaxReplicas };
  }
  if (flags.logDriver !== undefined || flags.logOpt !== undefined) {
    task.LogDriver = {
      Name: flags.logDriver ?? task.LogDriver?.Name ?? "",
      Options: { ...task.LogDriver?.Options, ...parseLabels("--log-opt", flags.logOpt ?? []) },
    };
  }
}

function applyResources(task: TaskSpecJson, flags: ServiceFlags): void {
  const limits: ResourcesJson = { ...task.Resources?.Limits };
  const reservations: ResourcesJson = { ...task.Resources?.Reservations };
  if (flags.limitCpu !== undefined) limits.NanoCPUs = parseCpus("--limit-cpu", flags.limitCpu);
  if (flags.limitMemory !== undefined) {
    limits.MemoryBytes = parseBytes("--limit-memory", flags.limitMemory);
  }
  if (flags.limitPids !== undefined) limits.Pids = parseCount("--limit-pids", flags.limitPids);
  if (flags.reserveCpu !== undefined) {
    reservations.NanoCPUs = parseCpus("--reserve-cpu", flags.reserveCpu);
  }
  if (flags.reserveMemory !== undefined) {
    reservations.MemoryBytes = parseBytes("--reserve-memory", flags.reserveMemory);
  }
  if (Object.keys({ ...limits, ...reservations }).length > 0) {
    task.Resources = { Limits: limits, Reservations: reservations };
  }
}

function applyRestartFlags(task: TaskSpecJson, flags: ServiceFlags): void {
  const policy = { ...task.RestartPolicy };
  if (flags.restartCondition !== undefined) {
    policy.Condition = parseChoice("--restart-condition", flags.restartCondition, [
      "none",
      "on-failure",
      "any",
    ]);
  }
  if (flags.restartDelay !== undefined) {
    policy.Delay = parseDuration("--restart-delay", flags.restartDelay);
  }
  if (flags.restartMaxAttempts !== undefined) {
    policy.MaxAttempts = parseCount("--restart-max-attempts", flags.restartMaxAttempts);
  }
  if (flags.restartWindow !== undefined) {
    policy.Window = parseDuration("--restart-window", flags.restartWindow);
  }
  if (Object.keys(policy).length > 0) task.RestartPolicy = policy;
}

/** The settings of the `--update-*` or `--rollback-*` flags; undefined when none is given. */
export function updateConfigOf(
  kind: "update" | "rollback",
  flags: ServiceFlags,
  before: UpdateConfigJson | undefined,
): UpdateConfigJson | undefined {
  const flag = (name: string): string => `--${kind}-${name}`;
  const texts = {
    parallelism: flags[`${kind}Parallelism`],
    delay: flags[`${kind}Delay`],
    monitor: flags[`${kind}Monitor`],
    ratio: flags[`${kind}MaxFailureRatio`],
    action: flags[`${kind}FailureAction`],
    order: flags[`${kind}Order`],
  };
  if (Object.values(texts).every((value) => value === undefined)) return undefined;
  const config: UpdateConfigJson = {
    Parallelism: 1,
    FailureAction: "pause",
    Monitor: 5e9,
    MaxFailureRatio: 0,
    ...(kind === "update" && { Order: "stop-first" }),
    ...before,
  };
  if (texts.parallelism !== undefined) {
    config.Parallelism = parseCount(flag("parallelism"), texts.parallelism);
  }
  if (texts.delay !== undefined) config.Delay = parseDuration(flag("delay"), texts.delay);
  if (texts.monitor !== undefined) config.Monitor = parseDuration(flag("monitor"), texts.monitor);
  if (texts.ratio !== undefined) {
    config.MaxFailureRatio = parseRatio(flag("max-failure-ratio"), texts.ratio);
  }
  if (texts.order !== undefined) {
    config.Order = parseChoice(flag("order"), texts.order, ["stop-first", "start-first"]);
  }
  if (texts.action !== undefined) {
    const choices: readonly ("pause" | "continue" | "rollback")[] =
      kind === "update" ? ["pause", "continue", "rollback"] : ["pause", "continue"];
    config.FailureAction = parseChoice(flag("failure-action"), texts.action, choices);
  }
  return config;
}
