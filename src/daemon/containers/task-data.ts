import { defined } from "../../base/defined.ts";
import { addressOf, macOf } from "../../base/ip.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { stopGracePeriodMs } from "../../model/defaults.ts";
import { hostNetwork, usesHostNetwork } from "../../model/networks/host-network.ts";
import type { Overlay } from "../../overlay/overlay.ts";
import type { HostPort } from "../../overlay/state/network-state.ts";
import type {
  ContainerData,
  ContainerMountData,
  ContainerNetworkData,
  ContainerPortData,
} from "../../rest/backend/containers.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import type { ContainerInfo, ContainerSpec, MountSpec } from "../../runtime/container-spec.ts";
import type { ContainerNetworks, Endpoint } from "../../worker/containers/container-networks.ts";
import { type ImageFinder, imageOfContainer } from "../../worker/executor/container-image.ts";
import { mergedHealthcheck } from "../../worker/executor/health-check.ts";
import type { Worker } from "../../worker/worker.ts";

export interface TaskDataSources {
  readonly images: ImageFinder;
  readonly runtime: Pick<ContainerRuntime, "logPath" | "reusable">;
  /** Knows the addresses that the node assigns itself, as on macvlan networks. */
  readonly networks: Pick<ContainerNetworks, "inspect">;
  readonly overlay: Pick<Overlay, "hostPortsOf">;
  /** Undefined while the node runs in no swarm; the container is then described without its task. */
  readonly worker: Pick<Worker, "assigned" | "healthOf"> | undefined;
}

/** How long a task's container may take to stop. The task is newer than its container, but may be unknown. */
export function stopTimeoutMsOf(
  spec: Pick<ContainerSpec, "labels" | "stopGraceMs">,
  worker: TaskDataSources["worker"],
): number {
  const task = taskOf(spec, worker);
  return task ? stopGracePeriodMs(task.spec) : (spec.stopGraceMs ?? stopGracePeriodMs(null));
}

function taskOf({ labels }: Pick<ContainerSpec, "labels">, worker: TaskDataSources["worker"]) {
  return worker?.assigned().task.get(labels["com.docker.swarm.task.id"] ?? "");
}

/** A task's container as the API shows it. */
export function taskContainerData(
  info: ContainerInfo,
  spec: Omit<ContainerSpec, "files">,
  { images, runtime, networks, overlay, worker }: TaskDataSources,
): ContainerData {
  const task = taskOf(info, worker);
  const container = task?.spec?.container;
  const image = imageOfContainer(spec, images);
  const health = worker?.healthOf(info.id);
  // Overriding the entrypoint (`command` in a service) also discards the image's CMD.
  const overridesCmd = container?.args.length || container?.command.length;
  return {
    id: info.id,
    name: info.name,
    image: container?.image ?? spec.log?.image ?? image?.repoTags[0] ?? "",
    imageId: spec.imageId ?? "",
    args: spec.args,
    entrypoint: container?.command.length ? container.command : (image?.config.entrypoint ?? []),
    cmd: overridesCmd ? container.args : (image?.config.cmd ?? []),
    env: spec.env,
    labels: { ...image?.config.labels, ...info.labels },
    workingDir: spec.cwd,
    user: spec.user,
    hostname: spec.hostname,
    tty: spec.tty,
    log: spec.log,
    openStdin: spec.openStdin,
    readOnly: spec.readOnly,
    init: spec.init,
    stopSignal: spec.stopSignal,
    stopTimeoutMs: stopTimeoutMsOf(spec, worker),
    createdAtMs: info.createdAtMs,
    state: info.state,
    pid: info.state === "exited" ? 0 : info.pid,
    startedAtMs: info.startedAtMs,
    finishedAtMs: info.exit?.finishedAtMs ?? 0,
    exitCode: info.exit?.exitCode ?? 0,
    oomKilled: info.exit?.oomKilled ?? false,
    error: info.exit?.reason ?? "",
    restartCount: 0,
    health,
    healthcheck: mergedHealthcheck(container?.healthcheck ?? null, image?.config.healthcheck),
    mounts: spec.mounts.map(mountData),
    networks: networksOf(task, worker, networks.inspect(info.id)),
    ports: withExposedPorts(
      overlay.hostPortsOf(info.id).map(portData),
      image?.config.exposedPorts ?? [],
    ),
    sandboxPath: spec.networkNamespacePath ?? "",
    logPath: runtime.logPath(info.id),
    etcFolder: runtime.reusable.etcFolder(info.id),
    memoryBytes: spec.resources.memoryBytes ?? 0,
    memorySwapBytes: spec.resources.memorySwapBytes,
    nanoCpus: spec.resources.nanoCpus ?? 0,
    pidsLimit: spec.resources.pids ?? 0,
    capabilityAdd: spec.capabilities.add,
    capabilityDrop: spec.capabilities.drop,
    apparmorProfile: info.apparmorProfile,
    isTask: info.labels["com.docker.swarm.task.id"] !== undefined,
    taskSettings: {
      sysctls: spec.sysctls,
      ulimits: spec.ulimits,
      groupAdd: spec.groups,
      oomScoreAdj: spec.oomScoreAdj ?? 0,
      dns: container?.dns?.nameservers ?? [],
      dnsSearch: container?.dns?.search ?? [],
      dnsOptions: container?.dns?.options ?? [],
      extraHosts: (container?.hosts ?? []).flatMap(extraHostsOf),
      mounts: container?.mounts ?? [],
      ...privilegeSettings(spec),
    },
  };
}

function privilegeSettings(spec: Omit<ContainerSpec, "files">) {
  const { privileged, devices, hostNamespaces, hostOptions, shmBytes = 0 } = spec;
  const { seccomp, apparmor } = hostOptions ?? {};
  const noNewPrivileges = spec.noNewPrivileges === true;
  return {
    ...defined({ privileged, devices, hostNamespaces, hostOptions }),
    shmBytes,
    noNewPrivileges,
    securityOptions: [
      ...(noNewPrivileges ? ["no-new-privileges"] : []),
      ...(seccomp ? [`seccomp=${typeof seccomp === "string" ? seccomp : "custom"}`] : []),
      ...(apparmor ? [`apparmor=${apparmor}`] : []),
    ],
  };
}

/** A mount as the API shows it. */
export function mountData(mount: MountSpec): ContainerMountData {
  return {
    type: mount.volume === undefined ? mount.type : "volume",
    name: mount.volume ?? "",
    driver: mount.volumeDriver,
    source: mount.source,
    target: mount.target,
    readOnly: mount.readOnly,
    propagation: propagationOf(mount),
  };
}

/** The propagation of a bind mount, "rprivate" when none was given; "" for other mounts. */
function propagationOf({ type, volume, options }: MountSpec): string {
  const propagation = options.find((option) => /^r?(private|slave|shared)$/.test(option));
  return type === "bind" && volume === undefined ? (propagation ?? "rprivate") : "";
}

function networksOf(
  task: Task | undefined,
  worker: TaskDataSources["worker"],
  localEndpoints: readonly Endpoint[],
): ContainerNetworkData[] {
  const assignedNetworks = worker?.assigned().network;
  const attachments = usesHostNetwork(task?.spec)
    ? [{ networkId: hostNetwork, addresses: [], aliases: [] }]
    : (task?.networks ?? []);
  return attachments.map(({ networkId, addresses, aliases }) => {
    const local = localEndpoints.find((endpoint) => endpoint.networkId === networkId);
    const [address = "", address6] = local
      ? [`${local.ip}/${local.prefixLength}`, local.address6]
      : addresses;
    const isAssignedByManager = local === undefined && address !== "";
    return {
      networkId,
      networkName: assignedNetworks?.get(networkId)?.name ?? networkId,
      endpointId: "",
      address,
      fixedIp: isAssignedByManager ? addressOf(address) : "",
      address6,
      gateway: local?.gateway ?? assignedNetworks?.get(networkId)?.gateway ?? "",
      macAddress: address === "" ? "" : macOf(addressOf(address)),
      aliases,
    };
  });
}

// Converts a service's /etc/hosts line ("address name...") to the container format ("name:address").
function extraHostsOf(line: string): string[] {
  const [address, ...names] = line.trim().split(/\s+/);
  return names.map((name) => `${name}:${address}`);
}

function portData({
  target,
  protocol,
  published,
  hostIp = "0.0.0.0",
}: HostPort): ContainerPortData {
  return { targetPort: target, protocol, publishedPort: published, hostAddress: addressOf(hostIp) };
}

/** The published ports of a container, and those of `exposed`, such as "80/tcp", that are not among them. */
export function withExposedPorts(
  published: readonly ContainerPortData[],
  exposed: readonly string[],
): ContainerPortData[] {
  const others = exposed.flatMap((text): ContainerPortData[] => {
    const [port, protocol = "tcp"] = text.split("/");
    if (protocol !== "tcp" && protocol !== "udp" && protocol !== "sctp") return [];
    const targetPort = Number(port);
    const isPublished = published.some(
      (other) => other.targetPort === targetPort && other.protocol === protocol,
    );
    return isPublished ? [] : [{ targetPort, protocol, publishedPort: 0, hostAddress: "" }];
  });
  return [...published, ...others];
}
