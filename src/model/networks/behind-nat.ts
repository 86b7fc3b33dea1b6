import { isIPv4 } from "node:net";
import { cidrContains, parseCidr } from "../../base/cidr.ts";
import { isPrivateAddress } from "../../base/http/addresses.ts";
import { isLoopback } from "../../base/ip.ts";
import type { Node } from "../../gen/skep/Node.ts";

/**
 * Pure: whether the leader sends a worker's VXLAN packets to an address that only counts behind the worker's router. The
 * worker connects from an address that it does not have, and names a private one to which the leader has no route.
 */
export function isHiddenByNat({ status, description, managerStatus }: Node, leader: Node): boolean {
  const { routes, dataPathAddress } = leader.description ?? {};
  if (managerStatus !== null || status?.state !== "READY_NODE" || !routes) return false;
  // The way of the session says nothing about a separate network for data.
  if (!leader.managerStatus?.addr.startsWith(`${dataPathAddress}:`)) return false;
  const named = description?.dataPathAddress ?? "";
  const own = description?.addresses?.ips ?? [];
  return (
    [named, status.addr].every((ip) => isIPv4(ip) && !isLoopback(ip)) &&
    !own.includes(status.addr) &&
    own.includes(named) &&
    isPrivateAddress(named) &&
    !routes.subnets.some((subnet) => cidrContains(parseCidr(subnet), named))
  );
}
