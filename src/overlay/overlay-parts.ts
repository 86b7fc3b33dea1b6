import { join } from "node:path";
import { SourceGuard } from "../network/isolation/source-guard.ts";
import { hostNames } from "../network/names.ts";
import type { PortProtocol } from "../network/ports/port-protocol.ts";
import { EgressBridge } from "./host/egress-bridge.ts";
import { HostNetwork } from "./host/host-network.ts";
import { NetworkSet } from "./networks/network-set.ts";
import type { OverlayOptions } from "./overlay-options.ts";
import { AttachedContainers } from "./sandboxes/attached-containers.ts";
import type { VirtualIps } from "./sandboxes/balancer-rules.ts";
import type { IngressPorts } from "./sandboxes/ingress-isolation.ts";
import { LinkMtus } from "./sandboxes/link-mtus.ts";
import type { Sandbox } from "./sandboxes/sandbox.ts";
import { SandboxSet } from "./sandboxes/sandbox-set.ts";
import type { SegmentRules } from "./sandboxes/segment-rules.ts";
import { egressPorts, type Sender } from "./state/bridge-ports.ts";
import type { AttachedContainer, OverlayEndpoint, SandboxRecord } from "./state/network-state.ts";
import { Tunnel } from "./tunnel/tunnel.ts";

/** The parts of `Overlay`, each of which owns some of the kernel's state. */
export interface OverlayParts {
  /** The folder where namespaces are mounted. */
  readonly folder: string;
  readonly bridge: EgressBridge;
  /** The anti-spoofing rules of the egress bridge. */
  readonly egressSources: SourceGuard;
  readonly tunnel: Tunnel;
  readonly networks: NetworkSet;
  readonly host: HostNetwork;
  readonly sandboxes: SandboxSet;
  /** Standalone containers on overlay networks. */
  readonly attached: AttachedContainers;
  readonly mtus: LinkMtus;
}

/** Callbacks from the parts into `Overlay` and its reconciler. */
export interface OverlayHooks {
  readonly virtualIps: () => VirtualIps;
  /** Plans the rules that clamp the TCP segment size on paths with a low MTU. */
  readonly segmentRules: SegmentRules;
  /** The endpoints of stopped local tasks whose addresses still forward to their services. */
  readonly forwarders: () => readonly OverlayEndpoint[];
  readonly ingressPorts: () => IngressPorts | undefined;
  readonly reconcile: () => Promise<void>;
  readonly isPublished: (protocol: PortProtocol, port: number) => boolean;
}

/** Creates the parts and connects them. It changes nothing in the kernel. */
export function createParts(options: OverlayOptions, hooks: OverlayHooks): OverlayParts {
  const { log, execRoot } = options;
  const { segmentRules } = hooks;
  const names = hostNames(options.instance);
  const folder = join(execRoot, "netns");
  const bridge = new EgressBridge({
    names,
    configuredSubnet: options.bridgeSubnet,
    mtuMax: options.mtuMax,
    subnetFile: options.bridgeSubnetFile ?? "",
    isUsed: (): boolean => sandboxes.usesBridge,
    log,
  });
  const records = (): SandboxRecord[] =>
    linkedSandboxes({ sandboxes, attached }).map(({ record }) => record);
  // A router is a container that may send packets with source addresses other than its own.
  const isRouter = (path: string) => options.isRouter?.(path) === true;
  const taskSenders = (): Sender[] =>
    sandboxes.all().map(({ record, path }) => ({ ...record, isRouter: isRouter(path) }));
  const standaloneSenders = (): Sender<AttachedContainer>[] =>
    attached
      .withJoining()
      .map((container) => ({ ...container, isRouter: isRouter(container.namespacePath) }));
  const egressSources = new SourceGuard({
    namespace: undefined,
    table: names.egressSourcesTable,
    ports: () => egressPorts(names, taskSenders(), options.outbound?.isIpv6Only),
    metadataAddresses: options.metadataAddresses,
    log,
  });
  const namespace = join(execRoot, "tunnel");
  const isPublished = (port: number) =>
    hooks.isPublished("udp", port) || options.isPortHeld?.("udp", port) === true;
  const tunnel = new Tunnel({ ...options, namespace, link: names.tunnel, isPublished });
  const networks = new NetworkSet({
    ...options,
    tunnel,
    folder,
    records,
    senders: () => [...taskSenders(), ...standaloneSenders()],
  });
  const host = new HostNetwork({ ...options, segmentRules, names, bridge, networks, records });
  const sandboxes = new SandboxSet({
    userNamespace: options.userNamespace,
    folder,
    recordsFolder: join(execRoot, "sandboxes"),
    names,
    bridgeSubnet: () => bridge.subnet,
    outwardMtu: () => bridge.outwardMtu,
    networks,
    egressSources,
    outbound: options.outbound,
    virtualIps: hooks.virtualIps,
    segmentRules,
    forwarders: hooks.forwarders,
    ingressPorts: hooks.ingressPorts,
    reconcile: hooks.reconcile,
    isPublished: hooks.isPublished,
    isPortHeld: options.isPortHeld ?? (() => false),
    log,
  });
  const attached = new AttachedContainers({
    // "guests" is the on-disk name for standalone containers.
    recordsFolder: join(execRoot, "guests"),
    networks,
    virtualIps: hooks.virtualIps,
    segmentRules,
    reconcile: hooks.reconcile,
    log,
  });
  const mtus = new LinkMtus(networks, () => [
    ...sandboxes.linked().map(({ path, record }) => ({ ...record, namespacePath: path })),
    ...attached.all().values(),
  ]);
  return { folder, bridge, egressSources, tunnel, networks, host, sandboxes, attached, mtus };
}

/** The sandboxes of tasks and standalone containers whose veth links have been created. */
export function linkedSandboxes({
  sandboxes,
  attached,
}: Pick<OverlayParts, "sandboxes" | "attached">): Sandbox[] {
  return [...sandboxes.linked(), ...attached.sandboxes()];
}
