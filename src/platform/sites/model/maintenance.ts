import type { Cluster } from "../../../gen/skep/Cluster.ts";
import type { Maintenance } from "../../../gen/skep/Maintenance.ts";

/**
 * Defined while the stack's routes for this host serve the maintenance page, which is intentional and not a problem.
 */
export function maintenanceOf(
  cluster: Cluster | undefined,
  host: string,
  stack: string,
): Maintenance | undefined {
  return cluster?.maintenance?.sites.find((site) => site.host === host && site.stack === stack);
}
