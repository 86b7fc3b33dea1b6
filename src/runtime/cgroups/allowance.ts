import { dirname } from "node:path";
import type { CgroupVersion } from "../host-facts.ts";
import { readSupplies, type SharedResource } from "./supply.ts";

const miB = 1024 ** 2;

/** What there is for the containers and the system together: that of the machine, or of a cgroup above the parent. */
export async function capacityOf(
  resource: SharedResource,
  version: CgroupVersion,
  cgroupParent: string,
): Promise<number> {
  const supplies = await readSupplies(resource, version, dirname(cgroupParent));
  return Math.min(...supplies.map(({ total }) => total));
}

/**
 * Pure: how much all containers together may use; Infinity for no limit. By default the system keeps about what its
 * kernel and daemons take anyway, so the containers lose nothing that they could have had.
 */
export function allowanceOf(
  resource: SharedResource,
  capacity: number,
  reservedMemoryBytes?: number,
): number {
  if (resource === "pids") {
    return Math.floor(capacity - Math.max(capacity / 10, Math.min(1000, capacity * 0.4)));
  }
  if (reservedMemoryBytes === 0) return Number.POSITIVE_INFINITY;
  // In whole MiB, because the kernel rounds a limit to pages.
  return (
    Math.floor((capacity - (reservedMemoryBytes ?? Math.min(256 * miB, capacity / 4))) / miB) * miB
  );
}

/** Pure: the pids of a container without a limit of its own. A fork bomb in it leaves some for the others. */
export function pidsOfOneContainer(capacity: number): number {
  return Math.floor(allowanceOf("pids", capacity) * 0.75);
}

/** The limit of the containers' parent cgroup. All numbers may be Infinity. */
export interface LimitState {
  readonly allowance: number;
  readonly present: number;
  /** What Skep has last set since the boot. */
  readonly own: number | undefined;
  readonly used: number;
}

/** Pure: whether to set the limit to the allowance. One that a person has set stays, and none may kill what runs. */
export function judgeLimit({
  allowance,
  present,
  own,
  used,
}: LimitState): "set" | "keep" | "in use" {
  if (present === allowance || (Number.isFinite(present) && present !== own)) return "keep";
  return allowance < present && used >= allowance * 0.95 ? "in use" : "set";
}
