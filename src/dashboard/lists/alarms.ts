import type { ServiceMetricsJson } from "../../api/wire/metrics.ts";
import type { ProblemJson } from "../../api/wire/problem.ts";

/** For each metric of a service that is bad, the reason. */
export type Alarms = Partial<Record<"errors" | "memory" | "latency", string>>;

const errorPercent = 5;
const memoryPercent = 90;

/** Pure. Only a route's own bound says which latency is bad, so that follows the problems. */
export function alarmsOf(
  metrics: ServiceMetricsJson | undefined,
  problems: readonly ProblemJson[],
): Alarms {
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
