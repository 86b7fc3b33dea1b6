import { join } from "node:path";
import { goArchitecture } from "../../base/architectures.ts";
import { must } from "../../base/assert.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Random } from "../../base/random.ts";
import { BuildKitApi } from "../../builder/buildkit/buildkit-api.ts";
import { NodeBuilder } from "../../builder/node-builder.ts";
import type { Collector } from "../../disk/collector.ts";
import { apparmorProblems, pressureProblem, warningText } from "../../doctor/diagnose.ts";
import { examineHost } from "../../doctor/examine-host.ts";
import { subnetsOf } from "../../local-networks/local-state.ts";
import { servicesWithImplicitAccess } from "../../model/networks/cloud-metadata.ts";
import { toTimestamp } from "../../model/time.ts";
import { Restic } from "../../platform/backups/restic/restic.ts";
import type { ClusterApi } from "../../rest/backend/cluster-api.ts";
import type { NetworkBackend } from "../../rest/backend/networks.ts";
import { oneOffCommand } from "../../rest/backend/runs.ts";
import type { Backend, LocalNode, ServiceLogsRequest, TaskLogLines } from "../../rest/backend.ts";
import { serviceDefinition } from "../../rpc/load-proto.ts";
import type { ContainerFiles } from "../../worker/containers/container-files.ts";
import type { StandaloneContainers } from "../../worker/containers/standalone-containers.ts";
import { linesOf } from "../../worker/logs/log-messages.ts";
import { addressProblemsOf } from "../cluster/address-problems.ts";
import { createSwarmBackup } from "../cluster/backup.ts";
import type { ClusterMembership } from "../cluster/cluster-membership.ts";
import { linkStatusOf } from "../cluster/link-status.ts";
import { nodeContainers } from "../containers/node-containers.ts";
import type { HostParts } from "../host-parts.ts";
import { assignedNetwork } from "../networks/assigned-networks.ts";
import { nodeInfo, versionData } from "../node-info.ts";
import { type DiskDeps, openDisk } from "../open-disk.ts";
import { NodeRepository } from "../repository/node-repository.ts";
import { StateDir } from "../state/state-dir.ts";
import { buildSessions } from "./build-sessions.ts";
import { NodeImageWriter } from "./image-writer.ts";
import { localImages } from "./local-images.ts";
import { localVolumes } from "./local-volumes.ts";
import { defaultAddressWarnings, portWarnings } from "./port-warnings.ts";
import { projectArchives } from "./project-archives.ts";
import { storedArchives } from "./stored-archives.ts";
import { swarmImages } from "./swarm-images.ts";

export interface BackendDeps extends DiskDeps {
  readonly engineId: string;
  readonly hostname: string;
  readonly standalone: StandaloneContainers;
  readonly files: ContainerFiles;
  readonly random: Random;
}

/** Implements the backend of the Docker API with the parts of the daemon. The caller starts the collector. */
export function createBackend(deps: BackendDeps): { backend: Backend; collector: Collector } {
  const node = createLocalNode(deps);
  const { collector, runDiskCommand } = openDisk(node, deps);
  return {
    backend: {
      cluster: clusterApi(deps.swarm),
      node: { ...node, runDiskCommand },
      journal: () => deps.swarm.member()?.manager()?.platform?.journal,
    },
    collector,
  };
}

/**
 * The control API of the manager on this node. Each call looks up the manager, because the node's role may
 * change.
 */
function clusterApi(swarm: ClusterMembership): ClusterApi {
  const names = Object.keys(serviceDefinition("Control")).filter((name) => name !== "Watch");
  const methods = names.map((name) => {
    const key = (name.charAt(0).toLowerCase() + name.slice(1)) as Exclude<
      keyof ClusterApi,
      "watch"
    >;
    const call = async (request: object): Promise<unknown> =>
      await (managerOf(swarm).control[key] as (request: object) => Promise<unknown>)(request);
    return [key, call];
  });
  const unary = Object.fromEntries(methods) as Omit<ClusterApi, "watch">;
  return {
    ...unary,
    watch: (signal) => managerOf(swarm).control.watch(signal),
  };
}

function createLocalNode(deps: BackendDeps): Omit<LocalNode, "runDiskCommand"> {
  const { config, engineId, hostname, host, swarm, events, clock, random, log } = deps;
  const registries = { ...config.registries, clock };
  const worker = () => swarm.member()?.worker();
  const view = () => managerOf(swarm).store.view();
  const containers = nodeContainers({
    runtime: host.runtime,
    images: host.images,
    networks: host.localNetworks,
    overlay: host.overlay,
    standalone: deps.standalone,
    copies: host.volumes.copies,
    files: deps.files,
    worker,
    events,
    clock,
    log,
  });
  const repository = new NodeRepository({
    swarm,
    clock,
    manager: () => managerOf(swarm),
    restic: new Restic(
      {
        folder: join(config.dataRoot, "restic", "requests"),
        sshFolder: new StateDir(config.dataRoot).repositorySockets,
      },
      { ...deps, proxies: config.registries.proxies },
    ),
  });
  return {
    info: async () =>
      nodeInfo({
        engineId,
        hostname,
        config,
        host: host.runtime.host,
        hasApparmor: host.runtime.apparmor.isInForce,
        warnings: [
          ...apparmorProblems(host.runtime.apparmor.fault).map(warningText),
          ...host.firewall.problems().map(warningText),
          ...host.pressure.shortages.map(pressureProblem).map(warningText),
          ...(swarm.member()?.clocks.problems() ?? []).map(warningText),
          ...host.otherPorts.warnings,
          ...host.overlay.warnings(),
          ...host.localNetworks.warnings(),
          ...(swarm.member()?.outdatedManagers.warnings() ?? []).map((text) => `WARNING: ${text}`),
        ],
      }),
    examineHost: () =>
      examineHost({
        host,
        clock,
        random,
        swarm: swarm.state(),
        proxyProblems: worker()?.platform?.edge.proxy.problems,
        addressProblems: addressProblemsOf(swarm.member()),
        clockProblems: swarm.member()?.clocks.problems() ?? [],
        wireguardPort: config.wireguardPort,
        metadataServices: servicesWithImplicitAccess(
          swarm.member()?.manager()?.store.view().all("service") ?? [],
        ),
        dataRoot: config.dataRoot,
        execRoot: config.execRoot,
        unappliedOptions: config.unapplied.flatMap(({ text, affectsSecurity }) =>
          affectsSecurity ? text : [],
        ),
        imagePort: worker()?.platform?.sharing.port ?? 0,
        certificateFile: join(new StateDir(config.dataRoot).certificates, "swarm-node.crt"),
      }),
    version: () => versionData(),
    swarmState: () => swarm.state(),
    linkStatus: () => linkStatusOf(swarm.member(), swarm.state()),
    initSwarm: (options) => swarm.init(options),
    joinSwarm: (options, signal) => swarm.join(options, signal),
    swarmWarnings: () => swarm.warnings(),
    portWarnings: async (ports) => [
      ...defaultAddressWarnings(ports, host.otherPorts.hostIp),
      ...(await portWarnings(ports, clusterApi(swarm)).catch(() => [])),
    ],
    leaveSwarm: async (force) => {
      await swarm.leave(force);
      await host.firewall.trackVxlan();
    },
    backupSwarm: ({ stale }) =>
      createSwarmBackup(
        managerOf(swarm),
        { nodeId: swarm.state().nodeId, stale },
        { clock, random },
      ),
    restoreSwarm: (options, file) => swarm.restore(options, file),
    repository,
    reconnectSwarm: (options, signal) => swarm.reconnect(options, signal),
    claimNode: () => swarm.claim(),
    unlockSwarm: (key) => swarm.unlock(key),
    unlockKey: () => managerOf(swarm).unlockKey(),
    images: localImages(host.images, events, registries),
    imageWriter: new NodeImageWriter({ config, registries, host, containers, events, clock, log }),
    containers,
    ...builders(deps),
    swarmImages: swarmImages(() => swarm.member(), clock),
    projectArchives: {
      ...projectArchives(view, host.images, clock),
      ...storedArchives(view, host.images, () => worker()?.platform?.sharing.tasks),
    },
    volumes: localVolumes(host.volumes, random),
    networks: localNetworks(host.localNetworks, swarm),
    events: (sinceMs, signal) => events.follow(sinceMs, signal),
    execInTask: (taskId, { args, env, consoleSize = null, ...options }) =>
      platformOf(swarm).exec({ ...options, taskId, args: [...args], env: [...env], consoleSize }),
    prepareRun: async (service, request) => (stdin, signal) =>
      platformOf(swarm).exec({ ...oneOffCommand(service, request), stdin, signal }),
    prepareRelay: async (request) => (stdin, signal) =>
      platformOf(swarm).exec({ ...request, stdin, signal }),
    checkLogPattern: (pattern) => host.runtime.containerLogs.searches.check(pattern),
    serviceLogs: (request, signal) => serviceLogs(swarm, request, signal),
  };
}

async function* serviceLogs(
  swarm: ClusterMembership,
  request: ServiceLogsRequest,
  signal: AbortSignal,
): AsyncGenerator<TaskLogLines, void, void> {
  const { stdout, stderr, follow, tail, sinceMs, untilMs, accessLogOf, stack, withKept } = request;
  const stream = managerOf(swarm).logs.subscribe(
    {
      selector: {
        serviceIds: [...request.serviceIds],
        taskIds: [...request.taskIds],
        ...(accessLogOf && { accessLogOf }),
        ...(stack && { stack }),
        ...(withKept && { withKept }), // includes the logs of removed tasks
      },
      options: {
        streams: [
          ...(stdout ? (["STDOUT"] as const) : []),
          ...(stderr ? (["STDERR"] as const) : []),
        ],
        follow,
        tail,
        takesBatches: true,
        ...(request.pattern && { pattern: request.pattern }),
        ...(request.context && { context: request.context }),
        since: sinceMs === undefined ? null : toTimestamp(sinceMs),
        until: untilMs === undefined ? null : toTimestamp(untilMs),
      },
    },
    signal,
  );
  for await (const { messages } of stream) {
    for (const message of messages) {
      const { context, warning } = message;
      yield warning ? { warning } : { context, lines: linesOf(message) };
    }
  }
}

function platformOf(swarm: ClusterMembership) {
  return must(managerOf(swarm).platform, "the platform");
}

function managerOf(swarm: ClusterMembership) {
  const manager = swarm.member()?.manager();
  if (manager === undefined) {
    throw new ClusterError("UNAVAILABLE", "this node is not a swarm manager; ask one that is");
  }
  return manager;
}

function localNetworks(
  networks: HostParts["localNetworks"],
  swarm: ClusterMembership,
): NetworkBackend {
  return {
    swarmNetworks: () =>
      [...(swarm.member()?.worker()?.assigned().network.values() ?? [])].map(assignedNetwork),
    list: async () => networks.list().map((network) => ({ ...network, ipam: subnetsOf(network) })),
    create: async (options) => (await networks.create(options)).id,
    remove: (id) => networks.remove(id),
  };
}

function builders(deps: BackendDeps): Pick<LocalNode, "builder" | "buildKit" | "buildSessions"> {
  const builder = NodeBuilder.start(deps);
  return {
    builder,
    buildSessions: buildSessions(builder, deps),
    buildKit: new BuildKitApi(builder, goArchitecture(process.arch), deps.clock),
  };
}
