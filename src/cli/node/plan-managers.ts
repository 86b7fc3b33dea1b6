// Decides how many managers a swarm should have, and which nodes to promote. All functions are pure.
import type { NodeJson } from "../../api/wire/node.ts";
import { compareNames } from "../../base/lists.ts";
import { isRebooting } from "./progress-labels.ts";
import { isNodeHealthy, nodeDisplayName } from "./upgrade-order.ts";

export interface ManagerPlanInputs {
  /** Existing managers, including reinstalled hosts that replace a manager. */
  readonly managers: number;
  readonly workers: number;
  readonly newHosts: number;
  /** Existing nodes whose hosts are not on the command line. */
  readonly unnamed: number;
  /** The value of `--managers`, or the one stored by an earlier run. */
  readonly requested: number | undefined;
}

/**
 * The target number of managers. Prefers an odd number unless `requested` is set, since an even number adds no fault
 * tolerance.
 */
export function targetManagerCount(
  managers: number,
  nodes: number,
  requested: number | undefined,
): number {
  if (requested !== undefined && requested >= managers) return Math.min(requested, nodes);
  const roundedUpToOdd = managers % 2 === 0 ? managers + 1 : managers;
  const odd = Math.max(3, roundedUpToOdd);
  return odd <= nodes ? odd : Math.max(1, managers);
}

/** How many new hosts join as managers (the first ones listed), and how many existing workers are promoted. */
export function planManagers({
  managers,
  workers,
  newHosts,
  unnamed,
  requested,
}: ManagerPlanInputs): {
  joining: number;
  promoted: number;
} {
  const total = managers + workers + newHosts;
  // In a swarm that already had three nodes, the roles were chosen deliberately, so do not promote workers unasked.
  const mayPromote = requested !== undefined || unnamed < 3;
  const eligible = mayPromote ? total : total - workers;
  const hasEnoughManagers = managers >= (requested ?? total);
  const shortfall = hasEnoughManagers
    ? 0
    : targetManagerCount(managers, eligible, requested) - managers;
  const joining = Math.min(newHosts, shortfall);
  return { joining, promoted: shortfall - joining };
}

/** A warning if the resulting manager count is not fault tolerant, or differs from the requested one. */
export function managersWarning(
  managers: number,
  nodes: number,
  requested: number | undefined,
): string | undefined {
  const start = `the swarm will have ${managers} ${managers === 1 ? "manager" : "managers"}`;
  if (requested === undefined) {
    // With fewer than three nodes, a single manager is the best that is possible.
    if (managers > 2 || (managers === 1 && nodes < 3)) return undefined;
    const remedy =
      nodes < 3
        ? '"skep node add" with a third host fixes that'
        : 'make them three with "skep node promote NODE"';
    return `${start}, and takes no commands while ${managers === 1 ? "it" : "either"} is down; ${remedy}`;
  }
  if (managers === requested) return undefined;
  const command = `run "skep node ${managers > requested ? "demote" : "promote"} NODE"`;
  return `${start}, not ${requested}; ${requested > nodes ? "add more hosts" : command}`;
}

export function managersAmong(nodes: readonly NodeJson[]): NodeJson[] {
  return nodes.filter(({ Spec }) => Spec.Role === "manager");
}

/** The workers eligible for promotion. Drained nodes are excluded, since they may be about to be removed. */
export function promotableWorkers(nodes: readonly NodeJson[]): NodeJson[] {
  return nodes
    .filter(({ Spec }) => Spec.Role !== "manager" && Spec.Availability !== "drain")
    .filter((node) => isNodeHealthy(node) && !isRebooting(node))
    .sort((a, b) => compareNames(nodeDisplayName(a), nodeDisplayName(b)));
}
