import type { LinkStatusJson } from "../api/wire/link.ts";
import type { ClusterSpec } from "../gen/skep/ClusterSpec.ts";
import type { DiskOrder } from "../gen/skep/DiskOrder.ts";
import type { DiskReport } from "../gen/skep/DiskReport.ts";
import type { ExecCommandInput } from "../gen/skep/ExecCommand.ts";
import type { LogContext } from "../gen/skep/LogContext.ts";
import type { NodeAvailability } from "../gen/skep/NodeAvailability.ts";
import type { PortConfig } from "../gen/skep/PortConfig.ts";
import type { Service } from "../gen/skep/Service.ts";
import type { StackSelector } from "../gen/skep/StackSelector.ts";
import type { Builder } from "../model/images/build-request.ts";
import type { JournalApi } from "../platform/problems/model/journal-api.ts";
import type { BuildSessions } from "./backend/build-sessions.ts";
import type { LocalBuildKit } from "./backend/buildkit.ts";
import type { ClusterApi } from "./backend/cluster-api.ts";
import type {
  ContainerLogEntry,
  ContainerLogOptions,
  ExecOptions,
  LocalContainers,
  StdioSession,
} from "./backend/containers.ts";
import type { HostReportData } from "./backend/host-report.ts";
import type { ImageWriter } from "./backend/image-writer.ts";
import type { LocalImages } from "./backend/images.ts";
import type { NetworkBackend } from "./backend/networks.ts";
import type { NodeInfoData, SwarmStateData, VersionData } from "./backend/node-info.ts";
import type { ProjectArchives } from "./backend/project-files.ts";
import type { RunRequest, StartRun } from "./backend/runs.ts";
import type { RestoredSwarm, RestoreSwarmOptions, SwarmBackup } from "./backend/swarm-backup.ts";
import type { SwarmImages } from "./backend/swarm-images.ts";
import type { ReconnectOptions, ReconnectResult } from "./backend/swarm-reconnect.ts";
import type { SwarmRepository } from "./backend/swarm-repository.ts";
import type { LocalVolumes } from "./backend/volumes.ts";

/** Everything that the API needs from the daemon. `daemon/api` implements it, and tests have a fake. */
export interface Backend {
  /** Usable only on managers (`node.swarmState().manager`). */
  readonly cluster: ClusterApi;
  readonly node: LocalNode;
  /** Returns undefined unless this node is a manager. */
  readonly journal?: () => JournalApi | undefined;
}

/** Options of a new cluster. Empty strings mean the default. */
export interface InitSwarmOptions {
  /** "ip", "ip:port", "interface" or "interface:port" */
  readonly advertiseAddress: string;
  readonly listenAddress: string;
  readonly dataPathAddress: string;
  /** UDP port of VXLAN; 0 = 4789. */
  readonly dataPathPort: number;
  /** Pools for the subnets of networks, in CIDR notation; [] = 10.0.0.0/8. */
  readonly addressPools: readonly string[];
  /** Prefix length of these subnets; 0 = 24. */
  readonly subnetSize: number;
  readonly availability: NodeAvailability;
  readonly forceNewCluster: boolean;
  readonly spec: ClusterSpec;
  /** Called if the new swarm lacks a protection that is on by default. */
  readonly onWarning?: (text: string) => void;
}

/** Options for joining a cluster. Empty strings mean the default. */
export interface JoinSwarmOptions {
  /** Managers as host:port, which are tried in this order. */
  readonly remoteAddresses: readonly string[];
  readonly joinToken: string;
  readonly advertiseAddress: string;
  readonly listenAddress: string;
  readonly dataPathAddress: string;
  readonly availability: NodeAvailability;
}

/** A request for logs of services or tasks, given by full IDs. `tail` counts for each task. */
export interface ServiceLogsRequest extends Omit<ContainerLogOptions, "signal"> {
  readonly serviceIds: readonly string[];
  readonly taskIds: readonly string[];
  /** If set, returns the proxy's access log for this service instead of container output. */
  readonly accessLogOf?: string;
  readonly stack?: StackSelector;
  /** Includes the logs of removed tasks. */
  readonly withKept?: boolean;
}

/** An event of this node's own objects: containers, images, volumes and local networks. */
export interface LocalEvent {
  /** "container", "image", "volume", "network", "daemon" */
  readonly type: string;
  /** Docker's name of the action, such as "start", "die" or "pull". */
  readonly action: string;
  readonly id: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly atMs: number;
}

/** The parts of the API that concern this node. */
export interface LocalNode {
  info(): Promise<NodeInfoData>;
  version(): VersionData;
  /** Tests whether this host supports containers and networks. Takes about a second. */
  examineHost(): Promise<HostReportData>;
  /** Must be fast, because every request to a cluster route calls it. */
  swarmState(): SwarmStateData;
  /** This node's role and the known managers, for remote clients. Must be fast, like `swarmState`. */
  linkStatus(): LinkStatusJson;
  /**
   * Resolves with the node's ID. Throws FAILED_PRECONDITION when the node is already in a swarm; INVALID_ARGUMENT for
   * invalid addresses.
   */
  initSwarm(options: InitSwarmOptions): Promise<string>;
  /** Throws DEADLINE_EXCEEDED after 20 s. Joining then continues in the background. */
  joinSwarm(options: JoinSwarmOptions, signal: AbortSignal): Promise<void>;
  /** Throws UNAVAILABLE if no node of the swarm answers at any of the given addresses. */
  reconnectSwarm(options: ReconnectOptions, signal: AbortSignal): Promise<ReconnectResult>;
  /** Resolves with the node id. Throws FAILED_PRECONDITION unless this machine was refused as a copy of a node. */
  claimNode(): Promise<string>;
  /** Warnings for the user who runs init or join, such as addresses that other nodes may not reach. */
  swarmWarnings(): readonly string[];
  /** Warnings for the user who publishes ports that programs of this host use. Never rejects. */
  portWarnings?(ports: readonly PortConfig[]): Promise<readonly string[]>;
  /** Throws FAILED_PRECONDITION for a manager without `force`. The message is Docker's full warning. */
  leaveSwarm(force: boolean): Promise<void>;
  /** Throws INVALID_ARGUMENT for a wrong key. */
  unlockSwarm(key: string): Promise<void>;
  /** Resolves with "" when autolock is off. */
  unlockKey(): Promise<string>;
  /**
   * Backs up the current state of the cluster. With `stale` it is this manager's own state, which works without a
   * leader. Managers only.
   */
  backupSwarm(options: { readonly stale: boolean }): Promise<SwarmBackup>;
  /**
   * Checks the whole backup before it changes anything. Throws INVALID_ARGUMENT, FAILED_PRECONDITION; UNAVAILABLE when
   * the node is in a swarm.
   */
  restoreSwarm(
    options: RestoreSwarmOptions,
    file: AsyncIterable<Uint8Array>,
  ): Promise<RestoredSwarm>;
  /** Measures or prunes the data root. Never rejects: the report has the error. */
  runDiskCommand(order: DiskOrder): Promise<DiskReport>;
  readonly repository: SwarmRepository;
  readonly images: LocalImages;
  readonly swarmImages: SwarmImages;
  readonly projectArchives: ProjectArchives;
  readonly builder: Builder;
  readonly buildSessions: BuildSessions;
  readonly buildKit: LocalBuildKit;
  readonly imageWriter: ImageWriter;
  readonly containers: LocalContainers;
  readonly volumes: LocalVolumes;
  readonly networks: NetworkBackend;
  /** Events of this node until `signal` is aborted. With `sinceMs`, stored events since then come first. */
  events(sinceMs: number | undefined, signal: AbortSignal): AsyncIterable<LocalEvent>;
  /** Runs a command in a task on any node. Managers only. */
  execInTask(taskId: string, options: ExecOptions): Promise<StdioSession>;
  /**
   * Validates a one-off task against the current spec of `service`, and returns the function that runs it. Managers
   * only.
   */
  prepareRun(service: Service, request: RunRequest): Promise<StartRun>;
  /**
   * Returns the function that connects to a task's port, to a debug container, or to a volume's files. Managers only.
   */
  prepareRelay(
    request: Omit<ExecCommandInput, "oneOff" | "build" | "openStdin">,
  ): Promise<StartRun>;
  /** Merged log lines of the requested tasks from all nodes. It ends after the last line unless `follow` is set. */
  serviceLogs(request: ServiceLogsRequest, signal: AbortSignal): AsyncIterable<TaskLogLines>;
  /** Throws INVALID_ARGUMENT. */
  checkLogPattern(pattern: string): Promise<void>;
}

/** Some lines of one task, or a warning that a node is missing from a search. */
export type TaskLogLines =
  | { readonly context: LogContext | null; readonly lines: readonly ContainerLogEntry[] }
  | { readonly warning: string };
