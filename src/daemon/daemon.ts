import { rmSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { hostname } from "node:os";
import { writeFileAtomic } from "../base/atomic-file.ts";
import { systemClock } from "../base/clock.ts";
import { ClusterError, errorMessage, failedPrecondition } from "../base/errors.ts";
import { newId } from "../base/ids.ts";
import { lockUntilExit } from "../base/kernel/linux.ts";
import type { Logger } from "../base/log.ts";
import { systemRandom } from "../base/random.ts";
import { readText } from "../base/read-text.ts";
import { hostFindings } from "../doctor/host-findings.ts";
import {
  ManagerPlatform,
  type ManagerPlatformDeps,
} from "../platform/wiring/manager/manager-platform.ts";
import {
  type NodePlatformDeps,
  openNodePlatform,
} from "../platform/wiring/worker/node-platform.ts";
import { RestApp } from "../rest/app.ts";
import { RestServer } from "../rest/server.ts";
import { stopAll } from "../runtime/stop-all.ts";
import { ContainerFiles } from "../worker/containers/container-files.ts";
import { openAccess } from "./access/open-access.ts";
import { openApiSockets, serveApi } from "./api/api-sockets.ts";
import { createBackend } from "./api/backend.ts";
import { awaitRenewal, renewMountedSockets } from "./api/mounted-sockets.ts";
import { ClusterMembership } from "./cluster/cluster-membership.ts";
import { exitAfterRaftFailure } from "./cluster/raft-failure.ts";
import { releaseStartReserveIfFull } from "./cluster/start-reserve.ts";
import { type DaemonConfig, socketPathsOf } from "./config/config.ts";
import { loadInstanceName } from "./config/instance.ts";
import { openStandalone } from "./containers/open-standalone.ts";
import { daemonClock } from "./daemon-clock.ts";
import { FailureEventLog } from "./events/failure-event-log.ts";
import { LocalEvents } from "./events/local-events.ts";
import { type HostParts, openHostParts } from "./host-parts.ts";
import { KeyVault } from "./keys/key-vault.ts";
import { DaemonMetrics } from "./metrics/daemon-metrics.ts";
import { serveMetrics } from "./metrics/metrics-server.ts";
import { serveInTasks } from "./metrics/task-endpoints.ts";
import { resolveIpReach } from "./migrations/ip-reach.ts";
import { openResolverFolder } from "./networks/open-resolver.ts";
import { versionData } from "./node-info.ts";
import { StateDir } from "./state/state-dir.ts";
import { SwarmView } from "./state/swarm-view.ts";

/** The platform layer: Skep's features on top of the swarm core. Without it, the daemon is a plain swarm. */
export interface DaemonPlatform {
  readonly manager?: (deps: ManagerPlatformDeps) => ManagerPlatform;
  readonly worker?: typeof openNodePlatform;
}

const fullPlatform: DaemonPlatform = {
  manager: (deps) => new ManagerPlatform(deps),
  worker: openNodePlatform,
};

export interface Daemon {
  /** Stops the daemon. Containers and their networks keep running. */
  stop(): Promise<void>;
  /** For a machine that shuts down: stops all containers, then the daemon. */
  shutDown(): Promise<void>;
  isInSwarm(): boolean;
}

/**
 * The composition root of `skepd`: creates every part with what it depends on. Adopts running containers, starts the node
 * in its swarm if it is in one, then serves the API.
 */
export async function startDaemon(
  config: DaemonConfig,
  log: Logger,
  platform: DaemonPlatform = fullPlatform,
): Promise<Daemon> {
  const [clock, random] = [daemonClock(), systemRandom];
  const stateDir = new StateDir(config.dataRoot);
  await stateDir.prepare();
  const resolverFolder = openResolverFolder(config.execRoot);
  await claimFolders([config.dataRoot, config.execRoot]);
  // The reserve is disk space that was set aside, so that the daemon can start on a full disk.
  await releaseStartReserveIfFull(stateDir.reserve);
  if (config.pidFile !== "") await claimPidFile(config.pidFile);
  const sockets = await openApiSockets(config);
  // The default host IP (`--ip`) for published ports other than those of the `bridge` network.
  const otherPorts = await resolveIpReach(config.dataRoot, config.bridgeDefaults.hostIp);
  const engineId = await stateDir.engineId(() => newId(random));
  const member = await stateDir.readMember().catch(() => undefined); // `resume` reports the error
  const view = new SwarmView(member !== undefined);
  const events = new LocalEvents(clock, new FailureEventLog(stateDir.events, log));
  const host = await openHostParts(
    {
      config,
      state: stateDir,
      instance: await loadInstanceName(config.execRoot, engineId),
      resolverFolder,
      swarm: view,
      events,
      otherPorts,
    },
    { clock, random, log },
  );
  // Not awaited yet: it spawns a process for each container that mounts the API socket.
  const remounted = renewMountedSockets(socketPathsOf(config), host.runtime, log);
  // Metrics cost memory, so they are created only once something serves them.
  let metrics = config.metricsAddress === "" ? undefined : createMetrics(view, host, events);
  const openMetrics = (): DaemonMetrics => {
    metrics ??= createMetrics(view, host, events);
    return metrics;
  };
  const { users, ...access } = openAccess(config, {
    view,
    // The socket for ssh logins, on which a connection gets only the rights of its ssh key.
    listen: (path) => rest.listen({ kind: "unix", path, isForKeys: true }),
    clock,
    disk: host.disk,
    log: log.child({ module: "access" }),
  });
  const { certificates, raftLog } = stateDir;
  const platformDeps: Omit<NodePlatformDeps, "identity" | "addresses" | "alsoServe" | "isLocked"> =
    {
      proxies: config.registries.proxies,
      sshFolder: stateDir.repositorySockets,
      docker: { ...config.docker, ownSockets: socketPathsOf(config) },
      proxyHost: host.proxyHost,
      dataFolders: [stateDir.root, stateDir.images, stateDir.containers],
      ignoredStrains: config.ignoredStrains,
      runDiskCommand: (command) => backend.node.runDiskCommand(command),
      hostFindings: () => hostFindings(() => backend.node.examineHost(), clock),
      serveBuild: (build, pipes) => backend.node.buildSessions.serveForwarded(build, pipes),
      takeCaller: (key) => swarm.member()?.manager()?.platform?.callers.take(key),
    };
  const { worker } = platform;
  const common = { config, host, events, clock, random, log };
  const swarm: ClusterMembership = new ClusterMembership({
    ...common,
    stateDir,
    vault: new KeyVault({ certificates, raftLog }, random),
    view,
    users,
    onRaftFailed: (error) => void exitAfterRaftFailure(error, host.disk, log),
    managerPlatform: platform.manager,
    workerPlatform: worker && ((core) => worker({ ...core, ...platformDeps })),
    meter: { observe: (name, value) => metrics?.observe(name, value) },
  });
  const standalone = await openStandalone({ ...common, state: stateDir });
  const files = new ContainerFiles(host.runtime);
  const { backend, collector } = createBackend({
    ...common,
    files,
    standalone,
    swarm,
    engineId,
    hostname: hostname(),
  });
  const rest: RestServer = new RestServer({
    app: new RestApp({
      ...access,
      backend,
      explainFault: (error) => host.pressure.explain(error),
      clock,
      random,
      log: log.child({ module: "rest" }),
    }),
    audit: access.audit,
    clock,
    log: log.child({ module: "rest" }),
  });
  const stopping = new AbortController();
  // Serves /metrics in the network namespace of each task that asks for it with a label.
  void serveInTasks({ runtime: host.runtime, events, metrics: openMetrics, log }, stopping.signal);
  await swarm.resume();
  collector.start();
  await host.dns.flush();
  // Wait for the remounts first, so that a proxy container that watches the socket sees every change made through the
  // API.
  await awaitRenewal(remounted, clock, log);
  users.start();
  await serveApi(rest, sockets);
  const { metricsAddress } = config;
  const closeMetrics = metricsAddress
    ? await serveMetrics(metricsAddress, openMetrics())
    : undefined;
  log.info({ hosts: config.hosts, pid: process.pid }, "serving the API");

  async function shutDown(): Promise<void> {
    log.info({}, "the machine is going down: stopping all containers");
    // Avoids cutting off Traefik in the middle of a series of polling requests.
    await rest.waitForPollGap();
    const steps = [
      rest.stop(), // so that no client starts another container
      standalone.shutDown(),
      swarm.member()?.shutDown(),
    ];
    const results = await Promise.allSettled(steps);
    for (const { reason } of results.filter((result) => result.status === "rejected")) {
      log.error({ err: errorMessage(reason) }, "not all containers stopped cleanly");
    }
    // Includes tasks that no worker manages, because the node could not start in its swarm.
    await stopAll(host.runtime, log);
    await stop();
  }

  async function stop(): Promise<void> {
    collector.stop();
    await users.stop();
    stopping.abort();
    await closeMetrics?.();
    await rest.waitForPollGap();
    await rest.stop();
    await files.stop();
    await swarm.stop();
    standalone.close();
    await host.close();
    if (config.pidFile !== "") rmSync(config.pidFile, { force: true });
    log.info({}, "stopped");
  }

  return { stop, shutDown, isInSwarm: () => view.member !== undefined };
}

function createMetrics(
  view: SwarmView,
  { runtime }: HostParts,
  events: LocalEvents,
): DaemonMetrics {
  return new DaemonMetrics({
    version: versionData().version,
    nodeId: () => (view.member?.isLocked === false ? view.member.state.nodeId : ""),
    manager: () => view.member?.manager(),
    raft: () => view.member?.raftStatus(),
    runtime,
    eventCount: () => events.count,
    clock: systemClock,
  });
}

// Locks the folders. This must happen first, because a second daemon would remove the first one's containers as
// leftovers.
async function claimFolders(paths: readonly string[]): Promise<void> {
  for (const path of new Set(paths)) {
    await mkdir(path, { recursive: true });
    if (lockUntilExit(path)) continue;
    throw failedPrecondition(
      `${path} is in use by a running daemon; stop it, or name another --data-root and --exec-root`,
    );
  }
}

async function claimPidFile(path: string): Promise<void> {
  const other = Number(readText(path));
  if (other > 0 && other !== process.pid && readText(`/proc/${other}/cmdline`).includes("skepd")) {
    throw failedPrecondition(
      `process ${other} of ${path} is still running; stop it or name another --pidfile`,
    );
  }
  await writeFileAtomic(path, `${process.pid}\n`).catch((error: unknown) => {
    const text = `option --pidfile: cannot write ${path}: ${errorMessage(error)}`;
    throw new ClusterError("FAILED_PRECONDITION", text, { cause: error });
  });
}
