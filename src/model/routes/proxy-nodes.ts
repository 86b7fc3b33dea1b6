import {
  type NodeSelector,
  parseBalancers,
  parseHeaderSize,
  parseNodeSelector,
  parseTrustedProxies,
  proxyLabels,
} from "../../api/syntax/routes/proxy-settings.ts";
import type { ClusterSpec } from "../../gen/skep/ClusterSpec.ts";
import type { Node } from "../../gen/skep/Node.ts";

export interface ProxySettings {
  /** Undefined for all nodes. */
  readonly nodes: NodeSelector | undefined;
  readonly proxyProtocolFrom: string[];
  readonly trustedProxies: string[];
  /** 0 for the default. */
  readonly headerBytesMax: number;
}

/** Cached, because the dispatcher reads the settings once per node, and a label may list hundreds of subnets. */
const parsed = new WeakMap<ClusterSpec, ProxySettings>();

/** Reads the labels of the swarm. Throws INVALID_ARGUMENT. */
export function parseProxySettings(spec: ClusterSpec | null | undefined): ProxySettings {
  const read = <T>(key: keyof typeof proxyLabels, parse: (text: string, subject: string) => T) => {
    const label = proxyLabels[key];
    const text = spec?.annotations?.labels[proxyLabels[key]];
    const flag = `route-${label.split(".").at(-1)}`;
    return text ? parse(text, `${flag} (label ${label})`) : undefined;
  };
  return {
    nodes: read("nodes", parseNodeSelector),
    proxyProtocolFrom: read("protocol", parseBalancers) ?? [],
    trustedProxies: read("trusted", parseTrustedProxies) ?? [],
    headerBytesMax: read("headerSize", parseHeaderSize) ?? 0,
  };
}

/** Like `parseProxySettings`. Malformed labels, which only an earlier version can have stored, mean the defaults. */
export function proxySettingsOf(spec: ClusterSpec | null | undefined): ProxySettings {
  if (!spec) return parseProxySettings(undefined);
  try {
    const settings = parsed.get(spec) ?? parseProxySettings(spec);
    parsed.set(spec, settings);
    return settings;
  } catch {
    return parseProxySettings(undefined);
  }
}

/**
 * Whether the node should run the proxy. Engine labels are ignored: a worker controls its own, and could use them to
 * obtain the sites' TLS keys.
 */
export function isProxyNode(node: Node, { nodes }: ProxySettings): boolean {
  if (nodes === undefined) return true;
  const labels = node.spec?.annotations?.labels ?? {};
  const { key, value } = nodes;
  return Object.hasOwn(labels, key) && (value === undefined || labels[key] === value);
}
