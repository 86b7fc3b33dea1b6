/** What can be wrong with a node's disk. Each is reported as a used-up resource, which older managers avoid too. */
export const diskFaults = ["read-only disk", "failing disk", "stalled disk"] as const;

export type DiskFault = (typeof diskFaults)[number];

export function isDiskFault(resource: string): resource is DiskFault {
  return diskFaults.some((fault) => fault === resource);
}
