import type { EndpointOptions } from "../../model/containers/endpoint-options.ts";
import type { PortProtocol } from "../../network/ports/port-protocol.ts";
import type { TunnelEnd, TunnelPeer } from "./tunnel-ends.ts";

/** An overlay network that this node is on. */
export interface OverlayNetwork {
  readonly id: string;
  readonly name: string;
  /** VXLAN network identifier, 1 to 2^24 - 1. */
  readonly vni: number;
  /** In CIDR notation. */
  readonly subnet: string;
  /** All subnets of both families, if there are more than `subnet`. */
  readonly subnets?: readonly string[];
  readonly gateway: string;
  /** An internal network has no access to the outside. */
  readonly internal: boolean;
  /** Whether this is the ingress network (routing mesh). */
  readonly ingress: boolean;
  /** MTU inside the network; if absent, the underlay's MTU less the VXLAN headers. */
  readonly mtu?: number;
  readonly vxlanPort: number;
  /** Whether traffic must use the WireGuard tunnel. If so and `tunnel` is missing, no traffic passes between nodes. */
  readonly encrypted?: boolean;
  readonly tunnel?: TunnelEnd;
  /** This node's own address on the network, with or without a prefix; "" for none. */
  readonly nodeAddress: string;
}

/** A task's address on a network; with an empty `taskId`, a node's address. */
export interface OverlayEndpoint {
  readonly id: string;
  readonly networkId: string;
  readonly taskId: string;
  readonly serviceId: string;
  /** In CIDR notation. */
  readonly address: string;
  readonly address6?: string;
  /** The address to which VXLAN traffic for its node is sent. */
  readonly dataPathAddress: string;
  /** Whether load balancers send new connections to this endpoint. */
  readonly serving: boolean;
  /** Whether the path to its node drops full-size packets. */
  readonly isBehindLowMtu?: boolean;
  readonly local: boolean;
  /** On an encrypted network: how the tunnel reaches the endpoint's node. */
  readonly peer?: TunnelPeer;
  /**
   * Ports that the task publishes through the ingress network, from the service spec that it was created from. Absent:
   * the service's current ports.
   */
  readonly ports?: readonly TaskPort[];
  /** On the ingress network: the TCP ports to which the nodes' proxies connect. */
  readonly routedPorts?: readonly number[];
  /** Set for a stopped task that nodes with stale load balancers may still send to. */
  readonly forwarding?: Forwarding;
}

/** New connections from the `from` addresses are redirected to the `to` addresses. Both hold bare IPv4 and IPv6 IPs. */
export interface Forwarding {
  readonly from: readonly string[];
  readonly to: readonly string[];
}

/** A port published on every node, and the task's port behind it. */
export interface TaskPort {
  readonly protocol: PortProtocol;
  readonly published: number;
  readonly target: number;
  /** The address or subnet on which the node serves it; its default address if absent. */
  readonly hostIp?: string;
}

export interface OverlayService {
  readonly id: string;
  readonly name: string;
  readonly virtualIps: readonly { readonly networkId: string; readonly address: string }[];
  readonly ports: readonly ServicePort[];
}

export interface ServicePort extends TaskPort {
  readonly mode: "ingress" | "host";
  /** Whether a node serves this ingress port from its own tasks if it has any, so that they see the client's address. */
  readonly keepsSource?: boolean;
}

/** The desired state of all overlay networks on this node. */
export interface NetworkState {
  readonly networks: readonly OverlayNetwork[];
  readonly endpoints: readonly OverlayEndpoint[];
  readonly services: readonly OverlayService[];
}

/** The state of a node without overlay networks. */
export const emptyNetworkState: NetworkState = { networks: [], endpoints: [], services: [] };

/** A sandbox's connection to one network. */
export interface Attachment {
  readonly networkId: string;
  /** In CIDR notation. */
  readonly address: string;
  readonly address6?: string | undefined;
  readonly options?: EndpointOptions | undefined;
}

/** A standalone container's connection to one network. */
export interface ContainerAttachment extends Attachment {
  /** The attachment task that represents the connection in the cluster. */
  readonly taskId: string;
  /** Name of the network interface in the container. */
  readonly link: string;
}

/** A standalone container that is connected to overlay networks. Its namespace belongs to `src/local-networks`. */
export interface AttachedContainer {
  readonly containerId: string;
  readonly namespacePath: string;
  readonly attachments: readonly ContainerAttachment[];
}

/** A port published in host mode: it leads to one sandbox, on that sandbox's node only. */
export interface HostPort {
  readonly protocol: PortProtocol;
  readonly published: number;
  readonly target: number;
  /** The address or subnet on which the node serves it; its default address if absent. */
  readonly hostIp?: string;
}

export interface SandboxOptions {
  readonly hostPorts: readonly HostPort[];
  /** Whether the sandbox can reach the outside, through the node's egress bridge. */
  readonly external: boolean;
  /** Whether it must not reach the cloud's metadata service. */
  readonly blocksMetadata?: boolean;
}

/** A sandbox as it is kept on disk across restarts of the daemon. */
export interface SandboxRecord extends SandboxOptions {
  readonly containerId: string;
  readonly attachments: readonly Attachment[];
  /** The sandbox's address on the egress bridge, "" if it has none. */
  readonly bridgeAddress: string;
  /** Whether the container has exited, and the sandbox remains only to forward connections. */
  readonly isVacant?: boolean;
}
