import { formatSubnet, type Subnet } from "../../base/ip.ts";
import { overlappingRoute } from "../../network/kernel/host-routes.ts";

/**
 * Subnets for the egress bridge in order of preference: the one of Docker's docker_gwbridge, then subnets that
 * local networks use last, then those reserved for benchmarks (RFC 2544), for hosts that route all private addresses.
 */
const candidates: readonly string[] = [
  "172.18.0.0/16",
  "192.168.240.0/20",
  "172.30.0.0/16",
  "172.29.0.0/16",
  "172.28.0.0/16",
  "192.168.224.0/20",
  "10.254.0.0/16",
  "198.18.0.0/16",
  "198.19.0.0/16",
];

/**
 * Pure: the current subnet `kept` if it overlaps no route of the host, else the first candidate that overlaps none.
 * "" if every candidate does. `kept` may be "".
 */
export function chooseEgressSubnet(kept: string, routes: readonly Subnet[]): string {
  const free = (subnet: string) => overlappingRoute(subnet, routes) === undefined;
  return (kept === "" ? candidates : [kept, ...candidates]).find(free) ?? "";
}

/** Pure: the warning about a subnet that overlaps a route; `isAsked` if it was given by --bip. */
export function overlapWarning(subnet: string, route: Subnet, isAsked: boolean): string {
  const clash = `the containers' egress bridge has the subnet ${subnet}, which hides this host's route to ${formatSubnet(route)}`;
  return isAsked
    ? `${clash}: give the daemon another --bip, or omit it to let the daemon choose a free subnet`
    : `${clash}: the daemon moves the bridge to another subnet as soon as no container uses it`;
}
