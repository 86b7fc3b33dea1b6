import type { ServiceMetricsJson } from "../../../api/wire/metrics.ts";
import type { ProblemJson } from "../../../api/wire/problem.ts";

/** A short explanation for each service metric that is over its threshold. */
export type Alarms = Partial<Record<"errors" | "memory" | "latency", string>>;

const errorPercent = 5;
const memoryPercent = 90;

/**
 * Checks a service's metrics. Latency thresholds are set per route, so that alarm comes from the "slow-route" problems.
 */
export function alarmsOf(
  metrics: ServiceMetricsJson | undefined,
  problems: readonly ProblemJson[],
): Alarms {
  // `NearestLimit` describes the task that is closest to its memory limit.
  const { ID, Traffic, NearestLimit, MemoryKills = 0 } = metrics ?? {};
  const alarms: Alarms = {};
  if (Traffic && Traffic.ErrorsPerSecond * 100 > Traffic.RequestsPerSecond * errorPercent)
    alarms.errors = `above ${errorPercent}%`;
  if (MemoryKills > 0) alarms.memory = `OOM kills: ${MemoryKills}`;
  else if (NearestLimit && NearestLimit.Share * 100 > memoryPercent)
    alarms.memory = `${Math.round(NearestLimit.Share * 100)}% of the limit`;
  if (problems.some(({ Kind, ObjectID }) => Kind === "slow-route" && ObjectID === ID))
    alarms.latency = "above its bound";
  return alarms;
}
