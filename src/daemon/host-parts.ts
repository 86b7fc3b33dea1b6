import { chmod, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { makeFolderDurably } from "../base/atomic-file.ts";
import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { ResolverClient } from "../dns/resolver-client.ts";
import { ImageStore } from "../image/image-store.ts";
import { splitBip } from "../local-networks/bridge-defaults.ts";
import { LocalNetworks } from "../local-networks/local-networks.ts";
import { HostFirewall } from "../network/firewall/host-firewall.ts";
import { OutboundIpv6 } from "../network/ipv6-only/outbound-ipv6.ts";
import { hostNames } from "../network/names.ts";
import { Overlay } from "../overlay/overlay.ts";
import type { ProxyHost } from "../platform/sites/worker/proxy/proxy-deps.ts";
import { clearVolumeCommands } from "../platform/storage/worker/commands/copy-reconciler.ts";
import { SystemReserve } from "../runtime/cgroups/system-reserve.ts";
import { ContainerRuntime } from "../runtime/container-runtime.ts";
import { DiskHealth } from "../worker/pressure/disk-health.ts";
import { PressureWatch } from "../worker/pressure/pressure-watch.ts";
import { disksOf } from "../worker/pressure/probe-disk.ts";
import { readResources } from "../worker/pressure/read-resources.ts";
import { pluginFolders } from "../worker/volumes/plugins/plugin-files.ts";
import type { VolumeUser } from "../worker/volumes/volume-users.ts";
import { Volumes } from "../worker/volumes/volumes.ts";
import { type DaemonConfig, socketPathsOf } from "./config/config.ts";
import type { LocalEvents } from "./events/local-events.ts";
import type { OtherPortsDefault } from "./migrations/ip-reach.ts";
import { clusterTraffic, dataPathOf } from "./networks/cluster-traffic.ts";
import { NodeNetworks } from "./networks/node-networks.ts";
import { openResolver } from "./networks/open-resolver.ts";
import { RouterNamespaces } from "./networks/router-namespaces.ts";
import { swarmAddresses, swarmSubnets } from "./networks/swarm-networks.ts";
import type { StateDir } from "./state/state-dir.ts";
import type { SwarmView } from "./state/swarm-view.ts";

/** The parts that run containers on this host, in a swarm or without one. */
export interface HostParts {
  readonly images: ImageStore;
  readonly runtime: ContainerRuntime;
  readonly firewall: HostFirewall;
  readonly outbound: OutboundIpv6;
  readonly overlay: Overlay;
  readonly localNetworks: NodeNetworks;
  readonly dns: ResolverClient;
  readonly volumes: Volumes;
  readonly disk: DiskHealth;
  readonly pressure: PressureWatch;
  /** The default host IP for the ports of services and of networks other than `bridge`. */
  readonly otherPorts: OtherPortsDefault;
  readonly proxyHost: ProxyHost;
  /** Stops the parts. Containers and their networks keep running. */
  close(): Promise<void>;
}

export interface HostPartsOptions {
  readonly config: DaemonConfig;
  readonly state: StateDir;
  /** Unique among the daemons of this host; part of the names of network links and nftables tables. */
  readonly instance: string;
  /** The folder of the DNS resolver, as a path that is short enough for a unix socket. */
  readonly resolverFolder: string;
  readonly swarm: SwarmView;
  readonly events: LocalEvents;
  readonly otherPorts: OtherPortsDefault;
}

/** Opens all parts. Containers that an earlier daemon left running are adopted with their networks. */
export async function openHostParts(
  { config, state, instance, swarm, events, otherPorts, resolverFolder }: HostPartsOptions,
  { clock, random, log }: { clock: Clock; random: Random; log: Logger },
): Promise<HostParts> {
  await mkdir(config.execRoot, { recursive: true, mode: 0o700 });
  await makeFolderDurably(state.volumes);
  // With user namespace remapping, a container could leave setuid-root programs in a volume. Keep host users away from
  // them.
  if (config.usernsRemap !== "") await chmod(state.volumes, 0o700);
  // A router is a network namespace used by a container with NET_ADMIN. It may send from any source address.
  const routers = new RouterNamespaces(join(config.execRoot, "routers"));
  const isRouter = (path: string) => routers.has(path);
  const syncSourceGuards = (): Promise<unknown> =>
    Promise.all([overlay.syncSourceGuards(), local?.syncSourceGuards()]);
  const disk = new DiskHealth({ clock, log: log.child({ module: "pressure" }) });
  const runtime: ContainerRuntime = await ContainerRuntime.open({
    dataRoot: state.containers,
    execRoot: join(config.execRoot, "r"),
    cgroupParent: config.cgroupParent,
    usernsRemap: config.usernsRemap,
    cdiFolders: config.cdiFolders,
    async beforeRun(spec) {
      if (await routers.add(spec, runtime)) await syncSourceGuards();
    },
    disk,
    logDefaults: config.logDefaults,
    defaults: config.containerDefaults,
    clock,
    random,
    log: log.child({ module: "runtime" }),
  });
  await routers.adopt(runtime);
  const images = await ImageStore.open({
    root: state.images,
    clock,
    log: log.child({ module: "image" }),
    ...config.registries,
    usedLayerPaths: () => runtime.layerPathsInUse(),
  });
  let local: LocalNetworks | undefined;
  // A no-op until all parts have loaded their state. An earlier repair would remove rules that are still in use.
  let repairNetworks = async (): Promise<unknown> => undefined;
  const bridges = () => local?.networks.all().map(({ bridge }) => bridge) ?? [];
  const outbound: OutboundIpv6 = new OutboundIpv6({
    table: hostNames(instance).outboundTable,
    links: () => [...overlay.outboundLinks(), ...(local?.outboundLinks() ?? [])],
    namespaces: () => [...overlay.sandboxes().map(({ path }) => path), ...(local?.paths() ?? [])],
    bridges,
    isRouter,
    syncSourceGuards,
    forwardIpv6: () => firewall.check(),
    clock,
    log: log.child({ module: "outbound-ipv6" }),
  });
  await outbound.detect();
  const firewall = new HostFirewall({
    instance,
    bridges,
    isIpv6Only: () => outbound.isIpv6Only,
    clusterTraffic: () => clusterTraffic(swarm.member),
    dataPath: () => dataPathOf(swarm),
    onTablesDeleted: () => repairNetworks(),
    clock,
    log: log.child({ module: "firewall" }),
  });
  await firewall.start();
  // The `--bip` subnet is split between the default network and the egress bridge of the overlay networks.
  const bip = config.bridgeSubnet === "" ? undefined : splitBip(config.bridgeSubnet);
  const overlay: Overlay = new Overlay({
    userNamespace: runtime.remap?.namespacePath,
    execRoot: config.execRoot,
    instance,
    dataPathAddress: () => swarm.dataPathAddress,
    bridgeSubnet: bip?.egress ?? "",
    defaultHostIp: otherPorts.hostIp,
    mtuMax: config.bridgeDefaults.mtu,
    hostGatewayIps: config.hostGatewayIps,
    userlandProxy: config.userlandProxy,
    fastPath: config.fastPath,
    closeVxlanPort: () => firewall.isolation.sync(),
    isRouter,
    metadataAddresses: config.metadataAddresses,
    forwardIpv6: () => firewall.check(),
    outbound,
    bridgeSubnetFile: join(state.networks, "egress-subnet"),
    isPortHeld: (...port) => local?.sandboxes.hasPort(...port) ?? false,
    clock,
    log: log.child({ module: "overlay" }),
  });
  await overlay.start();
  const dns = openResolver({
    folder: resolverFolder,
    upstreams: config.dns,
    conmonOf: (id) => runtime.conmonOf(id),
    clock,
    log: log.child({ module: "dns" }),
  });
  const networkLog = log.child({ module: "local-network" });
  local = new LocalNetworks({
    userNamespace: runtime.remap?.namespacePath,
    execRoot: config.execRoot,
    dataFolder: state.networks,
    instance,
    pools: config.addressPools,
    defaults: config.bridgeDefaults,
    otherHostIp: otherPorts.hostIp,
    bip,
    userlandProxy: config.userlandProxy,
    forwardIpv6: () => firewall.check(),
    outbound,
    avoided: () => [overlay.bridgeSubnet, ...swarmSubnets(swarmAddresses(swarm.member))],
    isRouter,
    metadataAddresses: config.metadataAddresses,
    egressAddressOf: (task) => overlay.sandboxes().find(({ id }) => id === task)?.bridgeAddress,
    isPublished: (...port) => overlay.isPublished(...port),
    clock,
    random,
    log: networkLog,
  });
  await local.start();
  await outbound.start();
  repairNetworks = () => Promise.all([overlay.repair(), local?.repair(), outbound.repair()]);
  const localNetworks = new NodeNetworks({
    local,
    overlay,
    isMember: () => swarm.isMember,
    worker: () => swarm.member?.worker(),
    clock,
    dns,
    nameServers: config.dns,
    hostGatewayIps: config.hostGatewayIps,
    swarmNetworks: () => swarmAddresses(swarm.member).networks,
    emit: (action, id, attributes) => events.emit("network", action, id, attributes),
    log: networkLog,
  });
  const volumes = new Volumes(
    {
      root: state.volumes,
      execRoot: join(config.execRoot, "v"),
      pluginFolders: pluginFolders(config.execRoot),
      apiSocket: socketPathsOf(config)[0],
    },
    {
      disk,
      users: () => volumeUsers(runtime),
      onVolume: (action, name, attributes) => events.emit("volume", action, name, attributes),
      clock,
      log: log.child({ module: "volumes" }),
    },
  );
  await volumes.sweep();
  // Drop stored volume commands only if this node is certainly in no swarm, and so not after a read error.
  const member = await state.readMember().catch(() => "unreadable");
  if (member === undefined) await clearVolumeCommands(volumes, { clock, log });
  const reserve = new SystemReserve({
    host: runtime.host,
    cgroupParent: config.cgroupParent,
    execRoot: config.execRoot,
    memoryBytes: config.systemReserved.memoryBytes,
    clock,
    log: log.child({ module: "runtime" }),
  });
  await reserve.start();
  disk.start(await disksOf([state.root, state.images, state.containers, state.volumes]));
  const pressure = new PressureWatch({
    disk,
    read: () =>
      readResources({
        folders: [state.root, state.images, state.containers, config.execRoot],
        cgroupVersion: runtime.host.cgroupVersion,
        cgroupParent: config.cgroupParent,
      }),
    clock,
    log: log.child({ module: "pressure" }),
  });
  await pressure.start();
  return {
    images,
    runtime,
    firewall,
    outbound,
    overlay,
    localNetworks,
    dns,
    volumes,
    disk,
    pressure,
    otherPorts,
    proxyHost: {
      // Outside the exec root, which HAProxy has no permission to enter.
      folder: join("/run/skep-proxy", instance),
      hostIp: otherPorts.hostIp,
      isPublished: (port, hostIp) =>
        overlay.isPublished("tcp", port, hostIp) || local.sandboxes.hasPort("tcp", port, hostIp),
      async makePlaceholder() {
        const { createPlaceholder } = await import("../ca/issuing/placeholder.ts");
        return createPlaceholder(clock.now());
      },
      firewall,
    },
    async close() {
      disk.stop();
      pressure.stop();
      await reserve.stop();
      await dns.stop();
      await outbound.stop();
      await local?.stop();
      await overlay.stop();
      await firewall.stop();
      await runtime.close();
    },
  };
}

function volumeUsers(runtime: ContainerRuntime): VolumeUser[] {
  return runtime.list().map(({ id, state, labels }) => {
    const { mounts } = runtime.spec(id);
    // An exited task still holds its mounts while the node may restart it.
    const isTask = "com.docker.swarm.task.id" in labels;
    return {
      containerId: id,
      volumes: mounts.flatMap(({ volume }) => volume ?? []),
      writable: mounts.flatMap(({ volume, readOnly }) => (readOnly ? [] : (volume ?? []))),
      isActive: state !== "exited" || (isTask && runtime.reusable.canRerun(id)),
      isRunning: state === "running",
    };
  });
}
