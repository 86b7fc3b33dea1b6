import { isDiskFault } from "../api/syntax/disk-faults.ts";
import type { Node } from "../gen/skep/Node.ts";
import type { Shortage } from "../gen/skep/Shortage.ts";
import type { Strain } from "../gen/skep/Strain.ts";
import type { Task } from "../gen/skep/Task.ts";
import { reasonOf } from "./reasons.ts";

/** Whether the task was rejected for a fault of its node. It has never run, and says nothing about its spec. */
export function isNodeFault({ status }: Pick<Task, "status">): boolean {
  // Whatever its node says, a task that was seen running must not be replaced against its restart policy.
  return (
    status?.state === "REJECTED" && reasonOf({ status })?.kind === "node-fault" && !status.runningAt
  );
}

const none: readonly Shortage[] = [];

/** What the node has last reported to be short of. */
export function shortagesOf({ description }: Pick<Node, "description">): readonly Shortage[] {
  return description?.pressure?.shortages ?? none;
}

/** The strains that the node has last reported. One that is down cannot take them back, and so has none. */
export function strainsOf({ description, status }: Node): readonly Strain[] {
  return status?.state === "DOWN" ? [] : (description?.strains?.list ?? []);
}

/** The shortage that says that a disk takes no writes, if there is one. */
export function diskFaultIn(shortages: readonly Shortage[]): Shortage | undefined {
  return shortages.find(({ resource }) => isDiskFault(resource));
}

/** Whether the shortage is of disk space or inodes, or is a disk's fault. */
export function isOfDisk({ resource }: Shortage): boolean {
  return /disk|inodes/i.test(resource);
}
