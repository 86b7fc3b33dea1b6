// How many managers a swarm shall have, and which. All functions are pure.
import type { NodeJson } from "../../api/wire/node.ts";
import { isRebooting } from "./marks.ts";
import { isWorking, nameOf } from "./upgrade-order.ts";

export interface Growth {
  /** Those that stay, with the hosts that return to their former places. */
  readonly managers: number;
  readonly workers: number;
  readonly newHosts: number;
  /** How many nodes the command does not name. */
  readonly unnamed: number;
  /** What `--managers` says, or has said last. */
  readonly chosen: number | undefined;
}

/** An even number survives no more failures than the odd one below it, so only the user's choice leads to one. */
export function managersWanted(
  managers: number,
  nodes: number,
  chosen: number | undefined,
): number {
  if (chosen !== undefined && chosen >= managers) return Math.min(chosen, nodes);
  const odd = Math.max(3, managers + 1 - (managers % 2));
  return odd <= nodes ? odd : Math.max(1, managers);
}

/** How many of the new hosts become managers, which are the first ones, and how many present workers. */
export function planManagers({ managers, workers, newHosts, unnamed, chosen }: Growth): {
  joining: number;
  promoted: number;
} {
  const total = managers + workers + newHosts;
  // A swarm that had three nodes before has got its roles from somebody.
  const free = chosen !== undefined || unnamed < 3 ? total : total - workers;
  const lacking =
    managers >= (chosen ?? total) ? 0 : managersWanted(managers, free, chosen) - managers;
  const joining = Math.min(newHosts, lacking);
  return { joining, promoted: lacking - joining };
}

/** For a swarm that will have these numbers. */
export function managersWarning(
  managers: number,
  nodes: number,
  chosen: number | undefined,
): string | undefined {
  const start = `the swarm will have ${managers} ${managers === 1 ? "manager" : "managers"}`;
  if (chosen === undefined) {
    if (managers > 2 || (managers === 1 && nodes < 3)) return undefined;
    const remedy =
      nodes < 3
        ? '"skep node add" with a third host mends that'
        : 'make them three with "skep node promote NODE"';
    return `${start}, and takes no commands while ${managers === 1 ? "it" : "either"} is down; ${remedy}`;
  }
  if (managers === chosen) return undefined;
  const command = `run "skep node ${managers > chosen ? "demote" : "promote"} NODE"`;
  return `${start}, not ${chosen}; ${chosen > nodes ? "add more hosts" : command}`;
}

export function managersAmong(nodes: readonly NodeJson[]): NodeJson[] {
  return nodes.filter(({ Spec }) => Spec.Role === "manager");
}

/** The workers that could take a vote. One that is drained may be about to go. */
export function candidatesAmong(nodes: readonly NodeJson[]): NodeJson[] {
  return nodes
    .filter(({ Spec }) => Spec.Role !== "manager" && Spec.Availability !== "drain")
    .filter((node) => isWorking(node) && !isRebooting(node))
    .sort((a, b) => nameOf(a).localeCompare(nameOf(b), "en", { numeric: true }));
}
