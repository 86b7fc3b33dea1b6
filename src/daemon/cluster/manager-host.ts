import { runAll } from "../../base/async/run-all.ts";
import { errorMessage, isClusterError } from "../../base/errors.ts";
import type { Proxies } from "../../base/http/choose-proxy.ts";
import { isRemoved as isRemovedNode } from "../../ca/issuing/ca-server.ts";
import type { NewCluster } from "../../manager/cluster-init.ts";
import { Manager } from "../../manager/manager.ts";
import type { ManagerDeps, RaftParts } from "../../manager/manager-options.ts";
import { nodesThatLostPermissions } from "../../manager/membership/lost-permissions.ts";
import { ImageSaver } from "../../platform/backups/daemon/saved-images/image-saver.ts";
import { RestoredImages } from "../../platform/backups/daemon/saved-images/restored-images.ts";
import type { ManagerMachine } from "../../platform/backups/manager/auto-restore/downtime-recorder.ts";
import { HealthLoop } from "../../platform/backups/manager/checks/health-loop.ts";
import { RepositoryLoop } from "../../platform/backups/manager/repository/repository-loop.ts";
import { Restic } from "../../platform/backups/restic/restic.ts";
import { callerProtocol } from "../../platform/exec/model/caller.ts";
import { catalogHandlers, catalogRoles } from "../../platform/images/manager/catalog-server.ts";
import {
  type ImageSourceDeps,
  sourceHandlers,
  sourceRoles,
} from "../../platform/images/worker/image-source.ts";
import {
  type VolumeSource,
  volumeSourceHandlers,
  volumeSourceRoles,
} from "../../platform/storage/worker/transfer/volume-source.ts";
import type { ManagerPlatform } from "../../platform/wiring/manager/manager-platform.ts";
import { RaftNode } from "../../raft/node/raft-node.ts";
import { defaultRaftNodeOptions, type RaftNodeStatus } from "../../raft/node/raft-node-options.ts";
import { GrpcTransport } from "../../raft/transport/grpc-transport.ts";
import { raftProtocol, serveRaft } from "../../raft/transport/raft-service.ts";
import type { IdentitySource } from "../../rpc/credentials.ts";
import { hostWatches } from "../../rpc/host-watch.ts";
import { serveRelay } from "../../rpc/relay/relay-server.ts";
import { serveReleaseProbes } from "../../rpc/release-probe.ts";
import { RpcServer } from "../../rpc/server/rpc-server.ts";
import type { KeyVault } from "../keys/key-vault.ts";
import { UnlockKeyFollower } from "../keys/unlock-key-follower.ts";
import type { MemberState } from "../state/member-file.ts";
import { checkLogMatchesCluster } from "./log-owner.ts";
import type { NodeDiscovery } from "./node-discovery.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";
import type { OutdatedManagers } from "./outdated-managers.ts";
import { openRaftDisk } from "./raft-disk.ts";

const stopGraceMs = 1_000;

export interface ManagerHostOptions {
  readonly state: MemberState;
  /** Holds the Raft log and the snapshots. */
  readonly folder: string;
  readonly historyFolder: string;
  /** Working directory of the restic process that backs up the cluster state. */
  readonly resticFolder: string;
  /** Shared by all restic processes of the node. */
  readonly sshFolder: string;
  /** Set on the first manager of a new cluster, at its first start. */
  readonly bootstrap: NewCluster | undefined;
}

export interface ManagerHostDeps
  extends Pick<ManagerDeps, "channels" | "managers" | "stopping" | "onRaftId" | "startJoinProbe">,
    Pick<
      NodeRunnerDeps,
      "managerPlatform" | "onRaftFailed" | "clock" | "random" | "log" | "meter"
    > {
  readonly identity: IdentitySource;
  readonly discovery: Pick<NodeDiscovery, "book" | "serve">;
  readonly outdatedManagers: Pick<OutdatedManagers, "admitsMember">;
  readonly proxies: Proxies;
  readonly machine: ManagerMachine | undefined;
  /** Undefined until the worker of this node has started. */
  readonly imageSource: () => ImageSourceDeps | undefined;
  readonly volumeSource: () => VolumeSource | undefined;
  /** Encrypts the Raft log, and follows the autolock setting of the cluster. */
  readonly vault: KeyVault;
  /**
   * Called when this manager must stop, because it was removed from the cluster or has lost entries that it
   * had acknowledged.
   */
  readonly onRefused: (reason: string) => void;
  /** The IP addresses of this node that its host no longer has. */
  readonly lostAddresses: () => readonly string[];
  /** See `ClockCheck.refusal`. */
  readonly clockRefusal: () => string | undefined;
  /** Called with the "host:port" of each new leader. */
  readonly onLeader: (address: string) => void;
}

/** The manager of this node, with its gRPC server, Raft log and snapshots. */
export interface ManagerHost {
  readonly manager: Manager<ManagerPlatform>;
  /** For metrics; undefined until Raft has started. */
  raftStatus(): RaftNodeStatus | undefined;
  /** Hands over leadership, stops Raft and closes the log. */
  stop(): Promise<void>;
}

/** Starts the server, joins the Raft group if necessary, and resolves when the manager is a member of it. */
export async function startManagerHost(
  options: ManagerHostOptions,
  deps: ManagerHostDeps,
): Promise<ManagerHost> {
  const { identity, managerPlatform, clock, log } = deps;
  const closing: (() => Promise<void>)[] = [];
  let manager: Manager<ManagerPlatform> | undefined;
  let raft: RaftNode | undefined;
  let images: RestoredImages | undefined;
  const server = new RpcServer({
    identity,
    clock,
    log,
    refuse: (peer) => manager?.refusalOf(peer),
    isRemoved: ({ nodeId }) => isRemovedNode(manager?.store.view().cluster(), nodeId),
    roleOf: (peer, validFromMs) => manager?.roleOf(peer, validFromMs) ?? peer.role,
  });
  // Register these before the port opens: nodes assume that a manager without the catalog service shares no images.
  if (managerPlatform) {
    serveImages(server, () => ({ manager, images }), options, deps);
    server.add("VolumeSource", volumeSourceHandlers(deps.volumeSource), volumeSourceRoles);
  }
  serveRelay(server, deps);
  serveReleaseProbes(server);
  deps.discovery.serve(server);
  // The leader dials a new member before the member knows its Raft ID. Hold those connections, because refusing them
  // would delay the join by a backoff and a heartbeat.
  const releaseLinks = options.state.raftId === 0 ? server.holdLinks(raftProtocol) : undefined;
  const stop = (graceMs: number) =>
    runAll([() => manager?.stop(), () => server.stop(graceMs), ...closing.reverse()]);
  try {
    await server.listen(options.state.listenAddress);
    manager = await Manager.start(
      {
        nodeId: options.state.nodeId,
        raftId: options.state.raftId,
        address: options.state.advertiseAddress,
        ...(options.bootstrap === undefined ? {} : { bootstrap: options.bootstrap }),
        ...(options.state.takingOver === undefined ? {} : { takeOver: identity.current() }),
      },
      {
        ...deps,
        server,
        hosts: hostWatches(server, clock),
        startRaft: async (parts) => {
          raft = await startRaft(parts, options, { ...deps, server, closing });
          const reportLeader = (): void => {
            const address = manager?.leaderAddress();
            if (address === undefined) return;
            deps.onLeader(address);
            manager?.leaderUpdates.announce(address);
          };
          raft.onLeadership(reportLeader);
          const unsubscribe = deps.discovery.book.onChange(() => {
            raft?.refreshMembers();
            reportLeader();
          });
          closing.push(async () => unsubscribe());
          releaseLinks?.();
          return raft;
        },
      },
      managerPlatform &&
        ((core) =>
          managerPlatform({
            ...deps,
            ...core,
            nodeId: options.state.nodeId,
            historyFolder: options.historyFolder,
          })),
    );
    const callers = manager.platform?.callers;
    if (callers)
      server.addSockets(callerProtocol, "worker", (_, socket) =>
        callers.serve(socket.setNoDelay()),
      );
    closing.push(closeRevokedStreams(manager, server));
    checkLogMatchesCluster(manager.store.view(), options.state);
    const follower = new UnlockKeyFollower({ ...deps, store: manager.store });
    follower.start();
    closing.push(() => follower.stop());
    if (managerPlatform) {
      closing.push(startRepositoryLoop(manager, options, deps));
      images = startSavedImages(manager, options, { ...deps, closing });
    }
    return { manager, raftStatus: () => raft?.status(), stop: () => stop(stopGraceMs) };
  } catch (error) {
    await stop(0).catch((err: unknown) => {
      log.warn({ err }, "could not clean up after a failed start of the manager");
    });
    throw error;
  }
}

async function startRaft(
  parts: RaftParts,
  { folder, state }: ManagerHostOptions,
  deps: ManagerHostDeps & { server: RpcServer; closing: (() => Promise<void>)[] },
): Promise<RaftNode> {
  const { channels, clock, random, log, server, closing } = deps;
  const { storage, snapshots, onRaftStarted } = await openRaftDisk(folder, deps);
  const { raftId, isRemoved } = parts;
  const admits = (nodeId: string, address: string | undefined) =>
    deps.outdatedManagers.admitsMember(parts.node(nodeId), address);
  const transport = new GrpcTransport(
    { raftId, isRemoved, admits },
    { channels, clock, random, log, onRefused: deps.onRefused },
  );
  const stopServing = serveRaft(server, { raftId, handler: () => transport.handler });
  closing.push(async () => stopServing());
  const node = await RaftNode.start(
    {
      ...defaultRaftNodeOptions,
      snapshotEntries: () => parts.snapshotEntries() || defaultRaftNodeOptions.snapshotEntries(),
      oldSnapshots: parts.oldSnapshots,
      raftId,
      nodeId: state.nodeId,
      address: state.advertiseAddress,
      bootstrap: parts.isBootstrap,
      forceNewCluster: state.takingOver === "force-new-cluster",
      peers: parts.peers,
    },
    {
      storage,
      snapshots,
      transport,
      stateMachine: parts.stateMachine,
      resolveAddress: (member) => deps.discovery.book.resolve(member),
      clock,
      random,
      log,
    },
  ).catch(async (error: unknown) => {
    await transport.stop();
    await storage.close(); // releases its lock for the next attempt
    throw error;
  });
  onRaftStarted();
  node.failed.then(
    (error) => {
      if (isClusterError(error, "DATA_LOSS")) deps.onRefused(error.message);
      else deps.onRaftFailed(error);
    },
    (error: unknown) =>
      log.error({ err: errorMessage(error) }, "waiting for a failure of raft failed"),
  );
  return node;
}

/** Starts the loops that write to the backup repository and check it. Returns a function that stops them. */
function startRepositoryLoop(
  manager: Manager<ManagerPlatform>,
  { state, resticFolder, sshFolder }: ManagerHostOptions,
  deps: ManagerHostDeps,
): () => Promise<void> {
  const parts = {
    ...deps,
    nodeId: state.nodeId,
    store: manager.store,
    isLeader: () => manager.isLeader(),
    restic: new Restic({ folder: resticFolder, sshFolder }, deps),
  };
  const loops = [new RepositoryLoop(parts), new HealthLoop(parts)];
  return async () => {
    await Promise.all(loops.map((loop) => loop.stop()));
  };
}

/** Starts saving images to the backup repository, and returns the part that restores them on demand. */
function startSavedImages(
  manager: Manager<ManagerPlatform>,
  { resticFolder, sshFolder }: ManagerHostOptions,
  deps: ManagerHostDeps & { closing: (() => Promise<void>)[] },
): RestoredImages {
  const folder = `${resticFolder}-images`;
  const parts = { ...deps, store: manager.store, restic: new Restic({ folder, sshFolder }, deps) };
  const saver = new ImageSaver({ ...parts, isLeader: () => manager.isLeader() });
  const restored = new RestoredImages(`${folder}/restored`, parts);
  deps.closing.push(
    () => saver.stop(),
    () => restored.stop(),
  );
  return restored;
}

function serveImages(
  server: RpcServer,
  started: () => {
    manager: Manager<ManagerPlatform> | undefined;
    images: RestoredImages | undefined;
  },
  { state }: ManagerHostOptions,
  { clock, imageSource }: ManagerHostDeps,
): void {
  const self = { nodeId: state.nodeId, address: state.advertiseAddress };
  // Offers this manager as the source of an image that it restores from the backup repository.
  const offer = (id: string) => (started().images?.prepare(id) ? self : undefined);
  const source = (): ImageSourceDeps | undefined => {
    const workerSource = imageSource();
    return (
      workerSource && { ...workerSource, restored: (request) => started().images?.open(request) }
    );
  };
  server.add(
    "ImageCatalog",
    catalogHandlers(() => started().manager, clock, offer),
    catalogRoles,
  );
  server.add("ImageSource", sourceHandlers(source), sourceRoles);
}

// Closes the streams of nodes that lose permissions. Runs on every manager, since nodes keep streams to followers too.
function closeRevokedStreams({ store }: Manager, server: RpcServer): () => Promise<void> {
  const unsubscribe = store.subscribe((events) => {
    const lost = events.map(nodesThatLostPermissions);
    const nodeIds = lost.includes("all") ? "all" : new Set(lost.flat());
    if (nodeIds !== "all" && nodeIds.size === 0) return;
    // Runs later, because the store is still applying the entry.
    queueMicrotask(() => server.recheck(nodeIds));
  });
  return async () => unsubscribe();
}
