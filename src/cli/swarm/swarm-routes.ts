import {
  headerSizeLabel,
  parseBalancers,
  parseHeaderSize,
  parseNodeSelector,
  parseTrustedProxies,
  proxyNodesLabel,
  proxyProtocolLabel,
  trustedProxiesLabel,
} from "../../api/syntax/routes/proxy-settings.ts";

export interface ProxyFlags {
  readonly routeNodes?: string;
  readonly routeProxyProtocol?: string;
  readonly routeTrustedProxies?: string;
  readonly routeMaxHeaderSize?: string;
}

/** Pure: the labels of the swarm with the flags for the proxy. */
export function withProxySettings(
  labels: Readonly<Record<string, string>>,
  flags: ProxyFlags,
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
  const { routeTrustedProxies: trusted, routeMaxHeaderSize: size } = flags;
  if (trusted === "off") delete changed[trustedProxiesLabel];
  else if (trusted !== undefined) {
    changed[trustedProxiesLabel] = parseTrustedProxies(trusted, "--route-trusted-proxies").join(
      ",",
    );
  }
  if (size === "default") delete changed[headerSizeLabel];
  else if (size !== undefined) {
    parseHeaderSize(size, "--route-max-header-size");
    changed[headerSizeLabel] = size;
  }
  return changed;
}
