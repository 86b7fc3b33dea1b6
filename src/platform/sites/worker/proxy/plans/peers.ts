import { addressOf } from "../../../../../base/ip.ts";
import type { UsableSet } from "../../../../../worker/paths/usable-set.ts";
import { checkedBackends, peerBackends, peerSlots } from "./peer-failover.ts";
import { unreachedServices } from "./sites.ts";

/** The inputs of the rules in `peer-failover.ts`. */
export interface Peers {
  /** The addresses of the proxies to which this one may forward requests. */
  readonly addresses: readonly string[];
  /** Whether this node reaches none of the tasks of some route. */
  readonly hasUnreached: boolean;
  /** Whether all routed tasks run on the nodes of other proxies, so that this one can serve nothing without them. */
  readonly needsPeers: boolean;
  /**
   * Whether a route is unreachable and there are several peers. If none responds, this node is likely the faulty one.
   */
  readonly isOutnumbered: boolean;
}

/** Each proxy uses its successors in a ring ordered by node id, which spreads the health checks evenly. */
export function planPeers(set: Pick<UsableSet, "endpoint" | "silent">, nodeId: string): Peers {
  const endpoints = [...set.endpoint.values()];
  // Ids below this node's wrap around to the end.
  const ringPosition = (id: string): string => (id < nodeId ? `1${id}` : `0${id}`);
  const others = endpoints
    .filter((endpoint) => endpoint.hasProxy && endpoint.nodeId !== nodeId)
    .sort((a, b) => (ringPosition(a.nodeId) < ringPosition(b.nodeId) ? -1 : 1));
  const ids = new Set(others.map((assignment) => assignment.nodeId));
  const tasks = endpoints.filter(({ routed }) => routed);
  const hasUnreached = unreachedServices(set).size > 0;
  return {
    addresses: others.slice(0, peerSlots.length).map(({ address }) => addressOf(address)),
    hasUnreached,
    needsPeers: tasks.length > 0 && tasks.every((task) => ids.has(task.nodeId)),
    isOutnumbered: hasUnreached && others.length > 1,
  };
}

/** The idempotent commands that configure the peers in HAProxy. */
export function peerCommands(peers: Peers): string[] {
  const servers = peerSlots.flatMap((slot, index) => {
    const address = peers.addresses[index];
    const toggle = (verb: string) =>
      checkedBackends.map((name) => `${verb} server ${name}/${slot}`);
    if (address === undefined) return toggle("disable");
    const addressCommands = peerBackends.map(
      (backend) => `set server ${backend}/${slot} addr ${address}`,
    );
    return [...addressCommands, ...toggle("enable")];
  });
  return [
    ...servers,
    `set var proc.has_unreached bool(${peers.hasUnreached})`,
    `set var proc.needs_peers bool(${peers.needsPeers})`,
    `set var proc.is_outnumbered bool(${peers.isOutnumbered})`,
  ];
}

/** The command that records that the routes last matched the leader's `ageMs` ago. */
export function confirmCommand(ageMs: number): string {
  return `set var proc.confirmed date(${-Math.floor(ageMs / 1000)})`;
}
