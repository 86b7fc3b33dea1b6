import { type Chain, roundRobin } from "../../network/kernel/plan-table.ts";
import type { HostNames } from "../../network/names.ts";
import type { Listener } from "../../network/ports/listeners.ts";
import {
  forwardRules,
  hairpinRule,
  hostChains,
  knownFlowRules,
  outboundRule,
} from "../../network/ports/port-rules.ts";
import { bridgeGateway } from "../state/bridge-addresses.ts";
import type { PublishedPort } from "../state/published-ports.ts";

export interface HostRulesInput {
  readonly names: HostNames;
  readonly bridgeSubnet: string;
  /**
   * The address by which the host reaches the ingress network's namespace, and the network's subnet; undefined if the
   * node is not on it.
   */
  readonly ingress: { readonly entry: string; readonly subnet: string } | undefined;
  readonly ports: readonly PublishedPort[];
  /** Programs of the host that keep a port of the routing mesh. */
  readonly holders?: readonly Listener[];
}

/**
 * Pure: the chains in the host's namespace. They publish ports (for other hosts, for the node itself and on
 * 127.0.0.1), masquerade outgoing traffic and isolate sandboxes. The load balancer in the ingress network's
 * namespace chooses the task for a connection.
 */
export function planHostRules(input: HostRulesInput): readonly Chain[] {
  const { names, bridgeSubnet, ingress, ports, holders = [] } = input;
  const held = holders.map(holderRule);
  const ownLinks = `{ "${names.bridge}", "${names.ingress}" }`;
  // Replies to these sources would not come back: loopback addresses, and clients whose address is also in the ingress
  // network's subnet.
  const lostSources = ingress === undefined ? [] : ["127.0.0.0/8", ingress.subnet];
  const forwards = ports
    .filter(({ mode }) => mode === "host")
    .map(({ protocol, published, targets }) => ({ protocol, hostPort: published, targets }));
  const publish = [
    ...forwardRules(forwards, 4),
    ...held,
    ...ports
      .filter(({ direct }) => direct !== undefined)
      .map((port) => `${port.protocol} dport ${port.published} jump ${directChainName(port)}`),
    ...ingressRules(ports, ingress?.entry),
  ];
  return [
    ...ports.flatMap((port) => directChain(port, bridgeSubnet)),
    ...hostChains({
      owner: "swarm",
      // `route_localnet` lets replies to 127.0.0.1 pass our links. Packets that arrive for loopback addresses are
      // dropped.
      guard: [`ip daddr 127.0.0.0/8 iifname ${ownLinks} drop`],
      publish,
      publishLocal: publish,
      wall: [
        ...knownFlowRules(ownLinks),
        "ct status dnat accept",
        `oifname ${ownLinks} drop`,
        `iifname "${names.ingress}" drop`,
      ],
      source: [
        hairpinRule(names.bridge, bridgeSubnet, 4),
        ...lostSources.map(
          (source) =>
            `oifname "${names.ingress}" ip saddr ${source} snat to ${bridgeGateway(bridgeSubnet)}`,
        ),
        outboundRule(ownLinks, bridgeSubnet, 4),
      ],
    }),
    {
      name: "refuse",
      hook: "type filter hook input priority 0",
      rules: [
        ...held,
        ...ports
          .filter(({ targets }) => targets.length === 0)
          .map(({ protocol, published }) =>
            protocol === "tcp"
              ? `tcp dport ${published} fib daddr type local reject with tcp reset`
              : `${protocol} dport ${published} fib daddr type local reject`,
          ),
      ],
    },
  ];
}

/** A program that listens on one address keeps only that one. */
function holderRule({ protocol, port, address }: Listener): string {
  const rule = `${protocol} dport ${port} return`;
  return address === "*" || address === "0.0.0.0" ? rule : `ip daddr ${address} ${rule}`;
}

/** Containers on the egress bridge take the mesh, because the bridge isolates them from each other. */
function directChain(port: PublishedPort, bridgeSubnet: string): Chain[] {
  if (port.direct === undefined) return [];
  const rules = [
    ...[bridgeSubnet, ...port.direct.subnets].map((subnet) => `ip saddr ${subnet} return`),
    ...roundRobin(port.direct.targets, `meta l4proto ${port.protocol} `),
  ];
  return [{ name: directChainName(port), rules }];
}

function directChainName({ protocol, published }: PublishedPort): string {
  return `direct_${protocol}_${published}`;
}

/** One rule per protocol is enough, since the port number stays the same on the way to the ingress network. */
function ingressRules(ports: readonly PublishedPort[], entry: string | undefined): string[] {
  if (entry === undefined) return [];
  return (["tcp", "udp", "sctp"] as const).flatMap((protocol) => {
    const open = ports
      .filter((port) => port.protocol === protocol && port.mode === "ingress")
      .filter(({ targets }) => targets.length > 0)
      .map(({ published }) => published);
    return open.length === 0 ? [] : [`${protocol} dport { ${open.join(", ")} } dnat to ${entry}`];
  });
}
