import { familyOf, type IpFamily } from "../base/cidr.ts";
import { formatHostPort } from "../base/ip.ts";
import type { Chain } from "../network/kernel/plan-table.ts";
import type { RelayedPort } from "../network/ports/relay.ts";
import { readBridgeOptions } from "./bridge-options.ts";
import { isEveryAddress } from "./choose-ports.ts";
import {
  type BoundPort,
  bindingsOf,
  type LocalNetwork,
  type LocalSandbox,
  publishingEndpoint,
  subnetsOf,
} from "./local-state.ts";

/** The names that nftables has for the IP header. */
const headers = { 4: "ip", 6: "ip6" } as const;

/** A published port and the container's address behind it. */
interface Publication {
  readonly port: BoundPort;
  readonly address: string;
}

/**
 * Pure: the chains of the local networks in the host's namespace. They publish ports (for other hosts, for the node
 * itself and on 127.0.0.1), masquerade outgoing traffic and isolate the networks from each other. They have their own
 * table, because local networks remain when the node leaves the swarm.
 */
export function planLocalRules(
  networks: readonly LocalNetwork[],
  sandboxes: readonly LocalSandbox[],
  family: IpFamily = 4,
): readonly Chain[] {
  const bridges = networks.filter(({ bridge }) => bridge !== "");
  const publications = publicationsOf(networks, sandboxes, family).filter(
    ({ port }) => familyOf(port.hostIp) === family,
  );
  const all = setOf(bridges);
  const closed = setOf(bridges.filter(({ internal }) => internal));
  const publish = publishRules(publications, family);
  return [
    {
      name: "guard",
      hook: "type filter hook prerouting priority -300",
      // `route_localnet` lets replies to 127.0.0.1 pass our links. Packets that arrive for loopback addresses are
      // dropped.
      rules:
        bridges.length === 0 || family === 6 ? [] : [`iifname ${all} ip daddr 127.0.0.0/8 drop`],
    },
    // This priority comes before that of the swarm's rules: a container's published port takes precedence over an
    // ingress port of the same number.
    {
      name: "publish",
      hook: "type nat hook prerouting priority -101",
      // Ports published on 127.0.0.1 must not be reachable from other hosts.
      rules: family === 4 ? ["ip daddr 127.0.0.0/8 return", ...publish] : publish,
    },
    { name: "publish_local", hook: "type nat hook output priority -101", rules: publish },
    {
      name: "source",
      hook: "type nat hook postrouting priority 100",
      rules: bridges.flatMap((network) => sourceRules(network, family)),
    },
    {
      name: "wall",
      hook: "type filter hook forward priority 0",
      rules: [
        ...bridges.map(({ bridge }) => `iifname "${bridge}" oifname "${bridge}" accept`),
        ...(closed === "" ? [] : [`iifname ${closed} drop`, `oifname ${closed} drop`]),
        ...(bridges.length === 0
          ? []
          : [
              `iifname ${all} ct state established,related accept`,
              `oifname ${all} ct state established,related accept`,
              `oifname ${all} ct status dnat accept`,
              `oifname ${all} drop`,
            ]),
      ],
    },
  ];
}

/**
 * Pure: the ports on IPv6 addresses of the host, each with the IPv4 address of its container. The daemon relays the
 * connections that no rule takes: those to containers without an IPv6 address, and those to ::1.
 */
export function planRelayedPorts(
  networks: readonly LocalNetwork[],
  sandboxes: readonly LocalSandbox[],
): readonly RelayedPort[] {
  return publicationsOf(networks, sandboxes, 4)
    .filter(({ port }) => familyOf(port.hostIp) === 6)
    .map(({ port: { containerPort, ...port }, address }) => ({
      ...port,
      target: { host: address, port: containerPort },
    }));
}

/** All published ports of the containers that have an address of this family. */
function publicationsOf(
  networks: readonly LocalNetwork[],
  sandboxes: readonly LocalSandbox[],
  family: IpFamily,
): Publication[] {
  const byId = new Map(networks.map((network) => [network.id, network]));
  return sandboxes.flatMap((sandbox) => {
    const endpoint = publishingEndpoint(sandbox, byId, family);
    const address = family === 4 ? endpoint?.address : endpoint?.address6;
    return address === undefined
      ? []
      : sandbox.ports.flatMap(bindingsOf).map((port) => ({ port, address }));
  });
}

// Ports of a single address come first, because they take precedence over the same port of all addresses.
function publishRules(publications: readonly Publication[], family: IpFamily): string[] {
  const sorted = [...publications].sort(byPort);
  const isOpen = ({ port }: Publication) => isEveryAddress(port.hostIp);
  const rule = ({ address, port }: Publication) =>
    `${port.protocol} dport ${port.hostPort} dnat to ${formatHostPort(address, port.containerPort)}`;
  return [
    // The kernel routes neither loopback nor link-local IPv6 packets to another link.
    ...(family === 6 ? ["ip6 daddr { ::1, fe80::/10 } return"] : []),
    ...sorted
      .filter((one) => !isOpen(one))
      .map((one) => `${headers[family]} daddr ${one.port.hostIp} ${rule(one)}`),
    "fib daddr type != local return",
    ...sorted.filter(isOpen).map(rule),
  ];
}

function sourceRules(network: LocalNetwork, family: IpFamily): string[] {
  const { bridge, internal, options } = network;
  const subnet = subnetsOf(network, family)[0]?.subnet;
  if (internal || subnet === undefined) return [];
  const ownSources = family === 4 ? `{ 127.0.0.0/8, ${subnet} }` : subnet;
  return [
    `oifname "${bridge}" ${headers[family]} saddr ${ownSources} ct status dnat masquerade`,
    ...(readBridgeOptions(options).masquerade
      ? [`${headers[family]} saddr ${subnet} oifname != "${bridge}" masquerade`]
      : []),
  ];
}

function setOf(networks: readonly LocalNetwork[]): string {
  return networks.length === 0
    ? ""
    : `{ ${networks.map(({ bridge }) => `"${bridge}"`).join(", ")} }`;
}

function byPort(a: Publication, b: Publication): number {
  return a.port.hostPort - b.port.hostPort || (a.port.hostIp < b.port.hostIp ? -1 : 1);
}
