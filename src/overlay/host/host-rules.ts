import { addressOf } from "../../base/ip.ts";
import type { Listener } from "../kernel/listeners.ts";
import { type Chain, roundRobin } from "../kernel/plan-table.ts";
import type { HostNames } from "../names.ts";
import type { NetworkState, PortProtocol, SandboxRecord, TaskPort } from "../network-state.ts";
import { type Backend, servingBackends } from "../sandboxes/balancer-rules.ts";
import { bridgeGateway } from "./bridge-addresses.ts";
import { subnetOf } from "./egress-subnet.ts";

/** A published port of the node and its targets. */
export interface PublishedPort {
  readonly protocol: PortProtocol;
  readonly published: number;
  readonly mode: "ingress" | "host";
  /** Each is "address:port". Connections are refused if there are none. */
  readonly targets: readonly string[];
  /** Set for an ingress port that keeps the client's address, if this node has serving tasks for it. */
  readonly direct?: DirectRoute;
}

/** The way from the host to its own tasks over the egress bridge, on which the source address stays as it is. */
export interface DirectRoute {
  /** Each is "address:port". */
  readonly targets: readonly string[];
  /** The tasks' overlay subnets. Replies to a client with such an address would go there, so it takes the mesh. */
  readonly subnets: readonly string[];
}

/**
 * Pure: the node's published ports. A host-mode port takes precedence over an ingress port of the same number. If
 * two services have the same ingress port, the service with the lower id gets it.
 */
export function planPublishedPorts(
  state: NetworkState,
  sandboxes: readonly SandboxRecord[],
): readonly PublishedPort[] {
  const ports = new Map<string, PublishedPort>();
  for (const { bridgeAddress, hostPorts } of sandboxes) {
    if (bridgeAddress === "") continue;
    for (const { protocol, published, target } of hostPorts) {
      if (published === 0 || ports.has(`${protocol}/${published}`)) continue;
      const targets = [`${bridgeAddress}:${target}`];
      ports.set(`${protocol}/${published}`, { protocol, published, mode: "host", targets });
    }
  }
  const ingress = state.networks.find((network) => network.ingress);
  if (ingress !== undefined && ingress.nodeAddress !== "") {
    const backends = servingBackends(state);
    for (const service of [...state.services].sort((a, b) => (a.id < b.id ? -1 : 1))) {
      const serving = backends.get(`${ingress.id}/${service.id}`) ?? [];
      for (const port of service.ports) {
        const { protocol, published, mode } = port;
        const key = `${protocol}/${published}`;
        if (mode !== "ingress" || published === 0 || ports.has(key)) continue;
        const targets = serving.flatMap((backend) => targetOf(backend, port) ?? []);
        const direct = port.keepsSource
          ? directRoute(port, serving, sandboxes, ingress.id)
          : undefined;
        ports.set(key, { protocol, published, mode, targets, ...(direct && { direct }) });
      }
    }
  }
  return [...ports.values()].sort((a, b) => (portKey(a) < portKey(b) ? -1 : 1));
}

/**
 * The address and port of a task for a published port of its service; undefined if the task does not serve it.
 * During an update tasks differ: each keeps the target port of the spec that it was created from. A task that is
 * older than the published port serves it only if it publishes the same target port under another number.
 */
function targetOf({ address, ports }: Backend, port: TaskPort): string | undefined {
  if (ports.length === 0) return `${address}:${port.target}`;
  const candidates = ports.filter(({ protocol }) => protocol === port.protocol);
  const match =
    candidates.find(({ published }) => published === port.published) ??
    candidates.find(({ target }) => target === port.target);
  return match && `${address}:${match.target}`;
}

function directRoute(
  port: TaskPort,
  serving: readonly Backend[],
  sandboxes: readonly SandboxRecord[],
  ingressId: string,
): DirectRoute | undefined {
  const backends = new Map(serving.map((backend) => [backend.address, backend]));
  const targets: string[] = [];
  const subnets = new Set<string>();
  for (const { attachments, bridgeAddress } of sandboxes) {
    const attachment = attachments.find(({ networkId }) => networkId === ingressId);
    const backend = attachment && backends.get(addressOf(attachment.address));
    const target = backend && targetOf({ ...backend, address: bridgeAddress }, port);
    if (target === undefined || bridgeAddress === "") continue;
    targets.push(target);
    for (const { address } of attachments) subnets.add(subnetOf(address));
  }
  return targets.length === 0 ? undefined : { targets, subnets: [...subnets] };
}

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
  const publish = [
    "fib daddr type != local return",
    ...ports
      .filter(({ mode }) => mode === "host")
      .map(
        ({ protocol, published, targets }) =>
          `${protocol} dport ${published} dnat to ${targets[0]}`,
      ),
    ...held,
    ...ports
      .filter(({ direct }) => direct !== undefined)
      .map((port) => `${port.protocol} dport ${port.published} jump ${directChainName(port)}`),
    ...ingressRules(ports, ingress?.entry),
  ];
  return [
    ...ports.flatMap((port) => directChain(port, bridgeSubnet)),
    // `route_localnet` lets replies to 127.0.0.1 pass our links. Packets that arrive for loopback addresses are
    // dropped.
    {
      name: "guard",
      hook: "type filter hook prerouting priority -300",
      rules: [`ip daddr 127.0.0.0/8 iifname ${ownLinks} drop`],
    },
    { name: "publish", hook: "type nat hook prerouting priority -100", rules: publish },
    { name: "publish_local", hook: "type nat hook output priority -100", rules: publish },
    {
      name: "source",
      hook: "type nat hook postrouting priority 100",
      rules: [
        `oifname "${names.bridge}" ip saddr { 127.0.0.0/8, ${bridgeSubnet} } ct status dnat masquerade`,
        ...lostSources.map(
          (source) =>
            `oifname "${names.ingress}" ip saddr ${source} snat to ${bridgeGateway(bridgeSubnet)}`,
        ),
        `ip saddr ${bridgeSubnet} oifname != ${ownLinks} masquerade`,
      ],
    },
    {
      name: "wall",
      hook: "type filter hook forward priority 0",
      rules: [
        `iifname ${ownLinks} ct state established,related accept`,
        `oifname ${ownLinks} ct state established,related accept`,
        "ct status dnat accept",
        `oifname ${ownLinks} drop`,
        `iifname "${names.ingress}" drop`,
      ],
    },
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

function portKey({ protocol, published }: PublishedPort): string {
  return `${protocol}/${String(published).padStart(5, "0")}`;
}
