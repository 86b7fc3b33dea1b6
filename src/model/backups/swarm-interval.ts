import { chargesForRequests } from "../../base/restic/access.ts";
import type { RepositorySpec } from "../../gen/skep/RepositorySpec.ts";
import { durationMs } from "../time.ts";

const hourMs = 3_600_000;

/** Pure: the default of `--swarm-interval`. Changes are saved at once, so it only matters while there are none. */
export function defaultSwarmIntervalMs(spec: Pick<RepositorySpec, "location">): number {
  return chargesForRequests(spec) ? 6 * hourMs : hourMs;
}

/** Pure: the longest time between two backups of the swarm, by a stored spec. */
export function swarmIntervalMs(spec: RepositorySpec | null | undefined): number {
  const storedMs = durationMs(spec?.clusterInterval, 0);
  return spec && storedMs === hourMs && !spec.hasExactInterval
    ? defaultSwarmIntervalMs(spec)
    : storedMs;
}
