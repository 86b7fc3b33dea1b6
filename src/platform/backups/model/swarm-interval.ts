import type { RepositorySpec } from "../../../gen/skep/RepositorySpec.ts";
import { durationMs } from "../../../model/time.ts";
import { chargesForRequests } from "../restic/access.ts";

const hourMs = 3_600_000;

/**
 * The default of `--swarm-interval`. Changes are backed up immediately, so the interval only matters in an idle swarm.
 */
export function defaultSwarmIntervalMs(spec: Pick<RepositorySpec, "location">): number {
  return chargesForRequests(spec) ? 6 * hourMs : hourMs;
}

/**
 * The maximum time between swarm backups. A stored value of one hour means the default, unless it is marked as exact.
 */
export function swarmIntervalMs(spec: RepositorySpec | null | undefined): number {
  const storedMs = durationMs(spec?.clusterInterval, 0);
  return spec && storedMs === hourMs && !spec.hasExactInterval
    ? defaultSwarmIntervalMs(spec)
    : storedMs;
}
