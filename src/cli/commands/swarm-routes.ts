import {
  parseBalancers,
  parseNodeSelector,
  proxyNodesLabel,
  proxyProtocolLabel,
} from "../../syntax/routes/proxy-settings.ts";

/** Pure: the labels of the swarm with the flags for the proxy. */
export function withProxySettings(
  labels: Readonly<Record<string, string>>,
  flags: { readonly routeNodes?: string; readonly routeProxyProtocol?: string },
): Record<string, string> {
  const changed = { ...labels };
  const { routeNodes: nodes, routeProxyProtocol: balancers } = flags;
  if (nodes === "all") delete changed[proxyNodesLabel];
  else if (nodes !== undefined) {
    parseNodeSelector(nodes, "--route-nodes");
    changed[proxyNodesLabel] = nodes;
  }
  if (balancers === "off") delete changed[proxyProtocolLabel];
  else if (balancers !== undefined) {
    changed[proxyProtocolLabel] = parseBalancers(balancers, "--route-proxy-protocol").join(",");
  }
  return changed;
}
