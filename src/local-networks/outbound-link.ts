import { cidrContains, parseCidr } from "../base/cidr.ts";
import type { OutboundLink } from "../network/ipv6-only/plan-outbound.ts";
import { readBridgeOptions } from "./bridge-options.ts";
import { gatewayEndpoint, type LocalNetwork, type LocalSandbox } from "./local-state.ts";

const uniqueLocalAddresses = parseCidr("fc00::/7");

/**
 * The link that gets a container's outbound address on an IPv6-only host: that of its default route, if the host
 * masquerades its traffic. A task has that address on the egress bridge, and a container with a global address needs none.
 */
export function outboundLinkOf(
  namespacePath: string,
  sandbox: Pick<LocalSandbox, "endpoints" | "taskNamespace">,
  networks: ReadonlyMap<string, LocalNetwork>,
): OutboundLink | undefined {
  const endpoint = gatewayEndpoint(sandbox, networks, 6) ?? gatewayEndpoint(sandbox, networks, 4);
  if (endpoint === undefined || sandbox.taskNamespace !== undefined) return undefined;
  const { networkId, link, address, address6 } = endpoint;
  const { bridge = "", options = {} } = networks.get(networkId) ?? {};
  if (bridge === "" || !readBridgeOptions(options).masquerade) return undefined;
  if (address6 !== undefined && !cidrContains(uniqueLocalAddresses, address6)) return undefined;
  return { namespacePath, link, bridge, address };
}
