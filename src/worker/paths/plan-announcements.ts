import { addressOf } from "../../base/ip.ts";
import type { EndpointAssignment } from "../../gen/skep/EndpointAssignment.ts";
import type { Neighbour } from "../../overlay/probes/announcements.ts";
import { nodeMacOf } from "../../overlay/state/node-macs.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";

/** The limit of task pairs per network. Beyond it, this node's oldest tasks are omitted. */
const pairsMax = 1_000;

export interface Pair {
  readonly source: Neighbour;
  readonly target: Neighbour;
}

/** The ARP and neighbour advertisements for one network, which map local tasks (`sources`) to this node's `mac`. */
export interface Announcements {
  readonly mac: string;
  readonly sources: readonly Neighbour[];
  /** Keyed by the ids of both tasks. */
  readonly pairs: ReadonlyMap<string, Pair>;
}

/**
 * For each network, pairs the local tasks with the serving tasks on `absent` nodes. Those nodes receive no assignments,
 * and so may not know the local tasks.
 */
export function planAnnouncements(
  set: Pick<AssignmentSet, "network" | "endpoint">,
  nodeId: string,
  absent: Pick<ReadonlySet<string>, "has">,
): Map<string, Announcements> {
  const tasks = [...set.endpoint.values()].filter(({ taskId }) => taskId !== "");
  const local = tasks.filter((task) => task.nodeId === nodeId).reverse();
  const remote = tasks.filter(
    (task) =>
      task.nodeId !== nodeId && absent.has(task.nodeId) && (task.serving || task.servesIfReachable),
  );
  const plans = new Map<string, Announcements>();
  for (const { id, ingress, localSpec } of set.network.values()) {
    const sources = local.filter(({ networkId }) => networkId === id);
    const targets = remote.filter(({ networkId }) => networkId === id);
    if (ingress || localSpec || sources[0] === undefined || targets.length === 0) continue;
    const pairs = sources
      .slice(0, Math.ceil(pairsMax / targets.length))
      .flatMap((from) => targets.map((to) => pairOf(from, to)));
    plans.set(id, {
      mac: nodeMacOf(sources[0].dataPathAddress),
      sources: sources.map(neighbourOf),
      pairs: new Map(pairs.slice(0, pairsMax)),
    });
  }
  return plans;
}

function pairOf(from: EndpointAssignment, to: EndpointAssignment): [string, Pair] {
  return [`${from.taskId}/${to.taskId}`, { source: neighbourOf(from), target: neighbourOf(to) }];
}

function neighbourOf({ address, address6 }: EndpointAssignment): Neighbour {
  return { ip: addressOf(address), ip6: address6 ? addressOf(address6) : undefined };
}
