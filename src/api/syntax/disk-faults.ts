/**
 * The faults of a node's disk. Each is reported as an exhausted resource, so that the scheduler avoids the node.
 */
export const diskFaults = ["read-only disk", "failing disk", "stalled disk"] as const;

export type DiskFault = (typeof diskFaults)[number];

export function isDiskFault(resource: string): resource is DiskFault {
  return diskFaults.some((fault) => fault === resource);
}
