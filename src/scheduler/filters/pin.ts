import type { Task } from "../../gen/skep/Task.ts";
import { type Filter, nodes } from "./filter.ts";

/**
 * The one node on which a task can run, because its volume is there. A task that replaces one on that node could run
 * nowhere else until the volume has moved, so it is allowed what its predecessor was.
 */
export interface Pin {
  readonly nodeId: string;
  /** The node may be paused or drained. */
  readonly waivesAvailability: boolean;
  /** The node's labels may have changed so that the constraints exclude it. */
  readonly waivesConstraints: boolean;
}

/** A task while it is being placed. The pin is not stored. */
export type PinnedTask = Task & { readonly pin?: Pin };

/** Checks that the node is the one to which the task is pinned. */
export const pinFilter: Filter = {
  isFixed: true,
  appliesTo: (task) => pinOf(task) !== undefined,
  check: (task) => (info) => info.node.id === pinOf(task)?.nodeId,
  explain: (count) => `volume not on ${nodes(count)}`,
};

export function pinOf(task: PinnedTask): Pin | undefined {
  return task.pin;
}

/** Whether the task is preassigned or pinned, so that only one node must be checked. */
export function hasNode(task: PinnedTask): boolean {
  return task.nodeId !== "" || task.pin !== undefined;
}
