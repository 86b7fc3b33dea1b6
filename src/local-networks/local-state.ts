import { cidrContains, familyOf, type IpFamily, parseCidr } from "../base/cidr.ts";
import type { EndpointOptions } from "../model/containers/endpoint-options.ts";

/** Drivers of local networks, by Docker's names. */
export type LocalDriver = "bridge" | "macvlan" | "ipvlan" | "host" | "null";

/** An IPv4 or IPv6 subnet of a local network. */
export interface LocalSubnet {
  /** In CIDR notation; "" for host and none. */
  readonly subnet: string;
  readonly gateway: string;
  /** Containers get addresses from this part of the subnet, in CIDR notation; "" for the whole subnet. */
  readonly ipRange: string;
  /** Addresses that containers never get, by name (Docker's auxiliary addresses). */
  readonly reserved: Readonly<Record<string, string>>;
}

/** A network that exists on this node only, with its first IPv4 subnet, as it is kept on disk. */
export interface LocalNetwork extends LocalSubnet {
  /** 64 hexadecimal digits, or the id of a network of the swarm. */
  readonly id: string;
  readonly name: string;
  readonly driver: LocalDriver;
  readonly createdAtMs: number;
  /** The IPv6 subnets and further IPv4 subnets. */
  readonly moreSubnets?: readonly LocalSubnet[];
  readonly ipv6?: boolean;
  /** For macvlan and ipvlan: the host's link on which the containers appear, and whether the daemon created it. */
  readonly parent?: { readonly link: string; readonly isOwn: boolean };
  /** Whether the network only holds subnets and options, from which other networks are created. */
  readonly configOnly?: boolean;
  /** The name of the network whose subnets and options this one has. */
  readonly configFrom?: string;
  /** Whether this is the node's part of a network of the swarm. It exists while containers are on it. */
  readonly isOfSwarm?: true;
  /** An internal network has no access to the outside and no published ports. */
  readonly internal: boolean;
  readonly attachable: boolean;
  readonly options: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  /** Name of the bridge in the host's namespace; "" for other drivers. */
  readonly bridge: string;
  /** Whether the daemon chose the subnet. Then it may change it when the host gets a route that overlaps it. */
  readonly isSubnetChosen?: true;
}

/** A request to create a network; empty strings stand for the defaults. */
export interface LocalNetworkRequest
  extends LocalSubnet,
    Pick<LocalNetwork, "moreSubnets" | "ipv6" | "configOnly" | "configFrom">,
    Pick<LocalNetwork, "name" | "internal" | "attachable" | "options" | "labels"> {
  /** "bridge" if absent. */
  readonly driver?: "bridge" | "macvlan" | "ipvlan";
  /** The id of the swarm's network, when the node creates its part of one. */
  readonly swarmId?: string;
}

/** A container's connection to one network. */
export interface LocalEndpoint {
  /** 64 hexadecimal digits. */
  readonly endpointId: string;
  readonly networkId: string;
  /** Without a prefix length. */
  readonly address: string;
  readonly address6?: string;
  /** "" on ipvlan networks, where all containers have the MAC address of the parent link. */
  readonly mac: string;
  readonly options?: EndpointOptions;
  /** Name of the network interface in the container: eth0, eth1, … */
  readonly link: string;
  /** Name of the link's end in the host's namespace, a port of the bridge; "" for macvlan and ipvlan. */
  readonly port: string;
  readonly aliases: readonly string[];
}

/** A published port of a container on this node. */
export interface BoundPort {
  readonly protocol: "tcp" | "udp";
  /** "0.0.0.0" stands for every IPv4 address of the node, and "::" for every IPv6 address. */
  readonly hostIp: string;
  /** Whether the port is published on "::" too. */
  readonly isDualStack?: true;
  readonly hostPort: number;
  readonly containerPort: number;
}

/** A container's network namespace, as it is kept on disk while the container runs. */
export interface LocalSandbox {
  readonly containerId: string;
  readonly name: string;
  readonly hostname: string;
  /** Set for a task, whose namespace belongs to `Overlay` and only gets further links here. */
  readonly taskNamespace?: string;
  readonly endpoints: readonly LocalEndpoint[];
  readonly ports: readonly BoundPort[];
  /** The containers named in `--link` on the default network. They are reachable even if the network is isolated. */
  readonly linkedIds?: readonly string[];
  /** Whether it must not reach the cloud's metadata service. */
  readonly blocksMetadata?: boolean;
}

/** Name of the network for containers that name none. */
export const defaultNetworkName = "bridge";

/** Docker's name for the bridge through which containers on overlays reach the outside. */
export const gatewayNetworkName = "docker_gwbridge";
/** Containers with IPv6 get a bridge of their own, so that the others need no IPv6 on the host. */
export const gatewayNetworkName6 = "docker_gwbridge6";

export function isGatewayNetwork(name: string): boolean {
  return name === gatewayNetworkName || name === gatewayNetworkName6;
}

/** The network's subnets of one family, or of both. */
export function subnetsOf(
  network: LocalSubnet & Pick<LocalNetwork, "moreSubnets">,
  family?: IpFamily,
): readonly LocalSubnet[] {
  const { subnet, gateway, ipRange, reserved, moreSubnets = [] } = network;
  return [{ subnet, gateway, ipRange, reserved }, ...moreSubnets].filter(
    (entry) => entry.subnet !== "" && (family === undefined || familyOf(entry.subnet) === family),
  );
}

/** An address of the network with the prefix length and the gateway of its subnet. */
export function interfaceAddress(
  network: LocalNetwork,
  ip: string,
): { readonly cidr: string; readonly prefix: number; readonly gateway: string } {
  const { subnet, gateway } =
    network.moreSubnets?.find((entry) => cidrContains(parseCidr(entry.subnet), ip)) ?? network;
  const { prefix } = parseCidr(subnet);
  return { cidr: `${ip}/${prefix}`, prefix, gateway };
}

/** The port once for each host address that it is published on. */
export function bindingsOf({ isDualStack, ...port }: BoundPort): readonly BoundPort[] {
  return isDualStack ? [port, { ...port, hostIp: "::" }] : [port];
}

/**
 * Picks the endpoint for this family's default route: the first with the highest gateway priority, ignoring internal
 * networks. A gateway bridge always wins, because a container only joins one while an overlay has the highest priority.
 */
export function gatewayEndpoint(
  { endpoints }: Pick<LocalSandbox, "endpoints">,
  networks: ReadonlyMap<string, LocalNetwork>,
  family: IpFamily = 4,
): LocalEndpoint | undefined {
  const priority = ({ networkId, options }: LocalEndpoint) =>
    isGatewayNetwork(networks.get(networkId)?.name ?? "")
      ? Number.MAX_VALUE
      : (options?.gatewayPriority ?? 0);
  return endpoints
    .filter(({ networkId }) => networks.get(networkId)?.internal === false)
    .filter(({ address6 }) => family === 4 || address6 !== undefined)
    .sort((a, b) => priority(b) - priority(a))[0];
}

/** The endpoint to which published ports lead. The host reaches containers only through bridges. */
export function publishingEndpoint(
  { endpoints }: LocalSandbox,
  networks: ReadonlyMap<string, LocalNetwork>,
  family: IpFamily = 4,
): LocalEndpoint | undefined {
  return gatewayEndpoint(
    { endpoints: endpoints.filter(({ port }) => port !== "") },
    networks,
    family,
  );
}
