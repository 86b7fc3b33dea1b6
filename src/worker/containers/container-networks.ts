import type { EndpointConfig, PortBinding } from "../../model/containers/container-config.ts";
import type { ContainerLink } from "../../model/containers/container-link.ts";

// The networks that standalone containers can use, as the worker needs them. Implemented by the daemon.

/** A network that a container can be connected to. */
export interface LocalNetwork {
  readonly id: string;
  readonly name: string;
  /** "overlay" for a network of the swarm. */
  readonly driver: "bridge" | "macvlan" | "ipvlan" | "host" | "null" | "overlay";
}

/** The settings of a connection to a network, which is given by its id. */
export type EndpointRequest = EndpointConfig;

/** A container's connection to one network. */
export interface Endpoint {
  /** The network's name. */
  readonly network: string;
  readonly networkId: string;
  readonly endpointId: string;
  readonly ip: string;
  readonly prefixLength: number;
  readonly gateway: string;
  /** In CIDR notation; absent on a network without IPv6. */
  readonly address6?: string;
  readonly gateway6?: string;
  readonly mac: string;
  readonly aliases: readonly string[];
}

/** A port that is published on the host. */
export interface BoundPort {
  readonly containerPort: number;
  readonly protocol: "tcp" | "udp";
  readonly hostIp: string;
  readonly hostPort: number;
}

/** The network settings of a container for one run. */
export interface SandboxRequest {
  /** The container's id. */
  readonly id: string;
  readonly name: string;
  readonly hostname: string;
  /** The user-chosen hostname, with and without its domain. Containers on the same networks can resolve these names. */
  readonly hostnames?: readonly string[];
  readonly endpoints: readonly EndpointRequest[];
  readonly ports: readonly PortBinding[];
  readonly dns: readonly string[];
  readonly dnsSearch: readonly string[];
  readonly dnsOptions: readonly string[];
  /** "name:address" */
  readonly extraHosts: readonly string[];
  /** Aliases that only this container's resolver knows. */
  readonly links?: readonly ContainerLink[];
  /** Whether it must not reach the cloud's metadata service. */
  readonly blocksMetadata?: boolean;
}

/** The network namespace of a container, which is ready for its process. */
export interface OpenSandbox {
  readonly netnsPath: string;
  /** Content of /etc/resolv.conf. */
  readonly resolvConf: string;
  /** Content of /etc/hosts. */
  readonly hosts: string;
  readonly endpoints: readonly Endpoint[];
  readonly ports: readonly BoundPort[];
}

/**
 * Connects standalone containers to networks. The container's record has the requested networks, aliases, addresses and
 * ports. This interface returns the actual ones. `open` is never called for the networks "host" and "none". After a
 * restart of the daemon, it is called again for each running container.
 */
export interface ContainerNetworks {
  /** The daemon's option `host-gateway-ip`. */
  readonly hostGatewayIps?: readonly string[];
  /**
   * Finds a network by name or id, including "bridge", "host" and "none". In a swarm, the result may exist only on the
   * managers. Throws NOT_FOUND.
   */
  find(nameOrId: string): LocalNetwork;
  /** Creates the container's network namespace and connects it to its networks. Idempotent. */
  open(container: SandboxRequest): Promise<OpenSandbox>;
  /** Removes the namespace and releases addresses, ports and names. Idempotent. */
  close(containerId: string): Promise<void>;
  /** Connects a running container to another network. */
  connect(containerId: string, endpoint: EndpointRequest): Promise<Endpoint>;
  /** Disconnects a running container from a network. */
  disconnect(containerId: string, networkId: string): Promise<void>;
  /** The container's current connections; [] when it does not run. */
  inspect(containerId: string): readonly Endpoint[];
  /** The container's published ports; [] when it does not run. */
  ports(containerId: string): readonly BoundPort[];
  /** Updates DNS after a container was renamed. */
  renamed(containerId: string, name: string): Promise<void>;
}
