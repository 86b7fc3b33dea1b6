import { ClusterError } from "../../base/errors.ts";
import { ipToNumber, numberToIp, parseSubnet } from "../../base/ip.ts";

/** The egress bridge's own address, the first usable one of the subnet. */
export function bridgeGateway(subnet: string): string {
  return numberToIp(parseSubnet(subnet).base + 1);
}

/** The lowest free address of the egress bridge. Throws RESOURCE_EXHAUSTED if there is none. */
export function nextBridgeAddress(subnet: string, taken: Iterable<string>): string {
  const { base, size } = parseSubnet(subnet);
  const used = new Set([...taken].filter((ip) => ip !== "").map(ipToNumber));
  // The subnet's first address is the network's, the second the bridge's, the last the broadcast address.
  for (let value = base + 2; value < base + size - 1; value += 1) {
    if (!used.has(value)) return numberToIp(value);
  }
  throw exhausted(subnet);
}

/**
 * The highest free address of the egress bridge, for the link to the ingress network. Throws RESOURCE_EXHAUSTED if
 * there is none.
 */
export function lastBridgeAddress(subnet: string, taken: Iterable<string>): string {
  const { base, size } = parseSubnet(subnet);
  const used = new Set([...taken].filter((ip) => ip !== "").map(ipToNumber));
  for (let value = base + size - 2; value > base + 1; value -= 1) {
    if (!used.has(value)) return numberToIp(value);
  }
  throw exhausted(subnet);
}

function exhausted(subnet: string): ClusterError {
  return new ClusterError(
    "RESOURCE_EXHAUSTED",
    `egress bridge subnet ${subnet} has no free address; give the daemon a larger one with --bip`,
  );
}
