import type { Proxies } from "../../../base/http/choose-proxy.ts";
import type { DiskOrder } from "../../../gen/skep/DiskOrder.ts";
import type { DiskReport } from "../../../gen/skep/DiskReport.ts";
import type { HostFindings } from "../../../gen/skep/HostFindings.ts";
import type { Worker } from "../../../worker/worker.ts";
import type { WorkerCore, WorkerPart, WorkerPlatform } from "../../../worker/worker-platform.ts";
import type { DockerLocation } from "../../adoption/worker/docker-watch.ts";
import { NodeAdoption } from "../../adoption/worker/node-adoption.ts";
import { openLeases } from "../../backups/worker/leases/leases-part.ts";
import { witnessHosts } from "../../backups/worker/leases/probe-host.ts";
import { ExecRunner, type ExecRunnerDeps } from "../../exec/worker/exec-runner.ts";
import { ImageSharing, type ImageSharingDeps } from "../../images/worker/image-sharing.ts";
import {
  collectorPart,
  openCollection,
} from "../../monitoring/worker/log-collector/collector-part.ts";
import { NodeMeter, type NodeMeterDeps } from "../../monitoring/worker/metrics/node-meter.ts";
import { type NodeEdge, openEdge } from "../../sites/worker/node-edge.ts";
import type { ProxyHost } from "../../sites/worker/proxy/proxy-deps.ts";
import { NodeTraffic } from "../../sites/worker/traffic/node-traffic.ts";
import { VolumeAgent } from "../../storage/worker/commands/volume-agent.ts";
import { migrateAnonymousVolumes } from "../../storage/worker/migrations/anonymous-volumes.ts";
import { createTaskStorage } from "../../storage/worker/mounts/task-storage.ts";
import {
  VolumeSource,
  volumeSourceHandlers,
  volumeSourceRoles,
} from "../../storage/worker/transfer/volume-source.ts";
import { volumesPart } from "./volume-parts.ts";

/** The platform's dependencies on the daemon, in addition to `WorkerCore`. */
export interface NodePlatformDeps
  extends Pick<ImageSharingDeps, "identity" | "addresses" | "alsoServe">,
    Pick<NodeMeterDeps, "dataFolders" | "ignoredStrains">,
    Pick<ExecRunnerDeps, "serveBuild" | "takeCaller"> {
  /** The HTTP proxies used to reach the backup repository. */
  readonly proxies: Proxies | undefined;
  /** Holds the sockets of the node's SSH connections to that repository. */
  readonly sshFolder: string;
  /** Whether this is a manager that waits for its unlock key, and so cannot call other nodes. */
  readonly isLocked: () => boolean;
  readonly docker: DockerLocation;
  readonly proxyHost: ProxyHost;
  readonly runDiskCommand: (order: DiskOrder) => Promise<DiskReport>;
  readonly hostFindings: () => Promise<HostFindings>;
}

export interface NodePlatform extends WorkerPlatform {
  readonly edge: NodeEdge;
  readonly sharing: ImageSharing;
  readonly volumeSource: VolumeSource;
}

export type NodeWorker = Worker<NodePlatform>;

/** Creates all platform components of a node: volumes, image sharing, proxy, metrics and so on. */
export function openNodePlatform(deps: WorkerCore & NodePlatformDeps): NodePlatform {
  const { refreshDescription, log } = deps;
  const volumeAgent = new VolumeAgent({ ...deps, log: log.child({ module: "volumes" }) });
  const volumeSource = new VolumeSource(volumeAgent, deps.clock);
  const { leases, part: leasesPart } = openLeases(deps, volumeAgent);
  const sharing = new ImageSharing({
    ...deps,
    alsoServe(server) {
      deps.alsoServe(server);
      server.add(
        "VolumeSource",
        volumeSourceHandlers(() => volumeSource),
        volumeSourceRoles,
      );
    },
  });
  const taskImages = sharing.tasks;
  const edge = openEdge(deps, deps.proxyHost);
  const traffic = new NodeTraffic({
    ...deps,
    proxy: () => edge.proxy.running,
    networkPath: (networkId) => deps.overlay.networkPath(networkId),
    log: log.child({ module: "traffic" }),
  });
  const { accessLogs } = traffic;
  const logCollection = openCollection(deps, accessLogs);
  const meter = new NodeMeter(deps, volumeAgent);
  const adoption = new NodeAdoption(deps);
  return {
    parts: [
      trafficPart(traffic),
      // Must start before the volumes: unless the first volume inventory includes this listener's address, the leader
      // cancels the node's volume moves.
      sharing,
      volumesPart({ ...deps, agent: volumeAgent, sharing, volumeSource }),
      leasesPart,
      { restore: (set) => migrateAnonymousVolumes(set.task.values(), deps) },
      meter,
      edge.part,
      collectorPart(logCollection, deps.retainedLogs),
      {
        start: () => adoption.start(refreshDescription),
        describe: () => ({ docker: adoption.dockerState }),
        stop: () => adoption.stop(),
      },
      new ExecRunner({ ...deps, taskImages }),
    ],
    commandHandlers: {
      disk: deps.runDiskCommand,
      host: deps.hostFindings,
      adoption: (order) => adoption.execute(order),
      routeTop: (order) => traffic.top(order),
      witness: (order) => witnessHosts(order, deps),
    },
    storage: createTaskStorage({ ...deps, agent: volumeAgent, leases, taskImages }),
    logReader: logCollection,
    taskImages,
    edge,
    accessLogs,
    meter,
    sharing,
    volumeSource,
  };
}

function trafficPart(traffic: NodeTraffic): WorkerPart {
  return {
    connected: (leader) => traffic.meter.useLeader(leader),
    assigned: (set) => traffic.follow(set),
    describe() {
      const tasks = traffic.ejector.ejected;
      return tasks.length > 0 ? { ejections: { tasks } } : {};
    },
    statusChanged: () => traffic.prober.reconcile(),
    disconnected: () => traffic.meter.useLeader(undefined),
    stop: () => traffic.stop(),
  };
}
