import type { Readable } from "node:stream";
import type { MatchContext } from "../../api/syntax/log-pattern.ts";
import type {
  ContainerConfig,
  ContainerLimits,
  ContainerRestartPolicy,
} from "../../model/containers/container-config.ts";
import type { EndpointOptions } from "../../model/containers/endpoint-options.ts";
import type { LogConfig } from "../../model/containers/log-config.ts";
import type { HealthcheckConfig } from "../../model/images/image-config.ts";

export type ContainerState = "created" | "running" | "paused" | "restarting" | "exited" | "dead";

export interface ContainerMountData {
  readonly type: "bind" | "volume" | "tmpfs";
  /** Name of the volume; "" for other types. */
  readonly name: string;
  /** Plugin of the volume; undefined for the local driver. */
  readonly driver?: string | undefined;
  /** Path on the host; "" for tmpfs. */
  readonly source: string;
  readonly target: string;
  readonly readOnly: boolean;
  readonly propagation: string;
}

export interface ContainerNetworkData {
  readonly networkId: string;
  readonly networkName: string;
  readonly endpointId: string;
  /** CIDR notation ("10.0.1.5/24"); "" while the container is not connected. */
  readonly address: string;
  readonly gateway: string;
  /** CIDR notation; absent without IPv6. */
  readonly address6?: string | undefined;
  readonly gateway6?: string | undefined;
  /** The IPv4 address that the user requested. */
  readonly fixedIp?: string;
  readonly options?: EndpointOptions | undefined;
  readonly macAddress: string;
  readonly aliases: readonly string[];
}

export interface ContainerPortData {
  readonly targetPort: number;
  readonly protocol: "tcp" | "udp" | "sctp";
  /** 0 = exposed but not published. */
  readonly publishedPort: number;
  /** The address of this node that the port is published on; "" = all. */
  readonly hostAddress: string;
}

/** The settings and state of a container on this node, which belongs to a task or is standalone. */
export interface ContainerData {
  /** 64 hexadecimal digits. */
  readonly id: string;
  /** Without the leading slash. */
  readonly name: string;
  /** The image reference that the container was created with. */
  readonly image: string;
  /** "sha256:…" */
  readonly imageId: string;
  /** The executed command line: entrypoint and command. */
  readonly args: readonly string[];
  readonly entrypoint: readonly string[];
  readonly cmd: readonly string[];
  readonly env: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  readonly workingDir: string;
  readonly user: string;
  readonly hostname: string;
  readonly tty: boolean;
  readonly openStdin: boolean;
  /** The log settings of a task's container. */
  readonly log?: LogConfig | undefined;
  readonly readOnly: boolean;
  readonly init: boolean;
  readonly stopSignal: string;
  /** Undefined = the default of 10 s. */
  readonly stopTimeoutMs?: number | undefined;
  readonly healthcheck?: HealthcheckConfig | undefined;
  readonly createdAtMs: number;
  readonly state: ContainerState;
  /** 0 = not running. */
  readonly pid: number;
  /** 0 = never started. */
  readonly startedAtMs: number;
  /** 0 = never stopped. */
  readonly finishedAtMs: number;
  readonly exitCode: number;
  readonly oomKilled: boolean;
  /** The reason of a failed start; "" = no error. */
  readonly error: string;
  readonly restartCount: number;
  /** Undefined = no health check. */
  readonly health?:
    | {
        readonly status: "starting" | "healthy" | "unhealthy";
        readonly failingStreak: number;
        readonly log: readonly {
          readonly startMs: number;
          readonly endMs: number;
          readonly exitCode: number;
          readonly output: string;
        }[];
      }
    | undefined;
  readonly mounts: readonly ContainerMountData[];
  readonly networks: readonly ContainerNetworkData[];
  readonly ports: readonly ContainerPortData[];
  /** Path of the network namespace; "" when there is none. */
  readonly sandboxPath: string;
  readonly logPath: string;
  /** Directory on the host with the container's hosts, hostname and resolv.conf. */
  readonly etcFolder?: string | undefined;
  readonly memoryBytes: number;
  /** A task's limit of memory and swap together, if it has its own. */
  readonly memorySwapBytes?: number | undefined;
  readonly nanoCpus: number;
  readonly pidsLimit: number;
  readonly capabilityAdd: readonly string[];
  readonly capabilityDrop: readonly string[];
  /** True when the container belongs to a task. The swarm replaces it when a user removes or stops it. */
  readonly isTask: boolean;
  /** The settings of a standalone container, with the defaults of its image. Absent for containers of tasks. */
  readonly settings?: ContainerConfig | undefined;
  /** The further settings of a task's container. */
  readonly taskSettings?: TaskSettings | undefined;
  /** The AppArmor profile of its latest run, if it had one. */
  readonly apparmorProfile?: string | undefined;
}

export type TaskSettings = Pick<
  ContainerConfig,
  | "sysctls"
  | "ulimits"
  | "groupAdd"
  | "oomScoreAdj"
  | "dns"
  | "dnsSearch"
  | "dnsOptions"
  | "extraHosts"
  | "mounts"
  | "privileged"
  | "devices"
  | "hostNamespaces"
  | "hostOptions"
  | "shmBytes"
  | "noNewPrivileges"
  | "securityOptions"
>;

/** A piece of a container's output. */
export interface ContainerLogEntry {
  /** Time of the output in whole milliseconds since 1970. */
  readonly atMs: number;
  /** Nanoseconds within the second, 0…999999999. They include the milliseconds of `atMs`. */
  readonly nanos: number;
  readonly stream: "stdout" | "stderr";
  /** A line with its line break, or a part of a long line. */
  readonly data: Uint8Array;
  /** A search returns the line only because it is next to a match. */
  readonly isContext?: boolean;
}

export interface ContainerLogOptions {
  /** Only the lines that match this, which `checkLogPattern` has accepted. */
  readonly pattern?: string;
  readonly context?: MatchContext;
  readonly follow: boolean;
  /** Number of lines from the end; -1 = all. */
  readonly tail: number;
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
  readonly stdout: boolean;
  readonly stderr: boolean;
  readonly signal: AbortSignal;
}

export interface ContainerStatsData {
  readonly readAtMs: number;
  readonly cpuTotalNanos: number;
  readonly cpuUserNanos: number;
  readonly cpuKernelNanos: number;
  /** CPU time of the whole host. */
  readonly systemCpuNanos: number;
  readonly onlineCpus: number;
  readonly cpuPeriods: number;
  readonly throttledPeriods: number;
  readonly throttledNanos: number;
  readonly memoryUsageBytes: number;
  /** The kernel's memory.stat, whose names depend on the version of cgroups. */
  readonly memoryDetails: Readonly<Record<string, number>>;
  readonly memoryLimitBytes: number;
  readonly pids: number;
  /** 0 = no limit. */
  readonly pidsLimit: number;
  readonly blockReadBytes: number;
  readonly blockWriteBytes: number;
  readonly networks: readonly {
    readonly name: string;
    readonly receivedBytes: number;
    readonly receivedPackets: number;
    readonly sentBytes: number;
    readonly sentPackets: number;
  }[];
}

export interface ExecOptions {
  readonly args: readonly string[];
  readonly env: readonly string[];
  /** "" = that of the container. */
  readonly workingDir: string;
  /** "" = that of the container. */
  readonly user: string;
  readonly tty: boolean;
  readonly privileged: boolean;
  /** The initial size of the terminal. */
  readonly consoleSize?: { readonly height: number; readonly width: number } | undefined;
  /** Standard input of the process; undefined = none. */
  readonly stdin?: Readable | undefined;
}

/** The standard streams of a process that a client is attached to. With a terminal, all output is on `stdout`. */
export interface StdioSession {
  readonly pid: number;
  readonly stdout: Readable;
  readonly stderr: Readable;
  /** Resolves with the exit code. */
  wait(): Promise<number>;
  resize(height: number, width: number): Promise<void>;
  /** Detaches from a container, which keeps running, or kills an exec process. */
  close(): void;
}

export interface AttachOptions {
  readonly stdin?: Readable | undefined;
  /** Includes earlier output. */
  readonly logs: boolean;
  /** Includes new output. */
  readonly follow: boolean;
  readonly signal: AbortSignal;
}

/** The metadata of a file in a container. */
export interface PathStatData {
  /** The last component of the path. */
  readonly name: string;
  readonly sizeBytes: number;
  /** File type and permissions as in stat(2). */
  readonly mode: number;
  readonly modifiedAtMs: number;
  /** Target of a symbolic link; "" for other files. */
  readonly linkTarget: string;
}

/** A path that differs between a container and its image. */
export interface ChangedPathData {
  readonly kind: "modified" | "added" | "deleted";
  readonly path: string;
}

/** Changes to an existing container. Undefined fields stay unchanged. */
export interface ContainerUpdateOptions {
  /** The links that remain after `docker rm --link`. */
  readonly links?: ContainerConfig["links"];
  readonly restart?: ContainerRestartPolicy | undefined;
  readonly limits: Partial<ContainerLimits>;
}

/** An empty `signal` and an undefined `graceMs` mean the defaults of the container. */
type StopOptions = { readonly signal: string; readonly graceMs?: number | undefined };

/** The containers of this node. `id` is always a full ID from `list`. */
export interface LocalContainers {
  list(): Promise<readonly ContainerData[]>;
  logs(id: string, options: ContainerLogOptions): AsyncIterable<readonly ContainerLogEntry[]>;
  /**
   * Lists the processes. `psArgs` are arguments of ps(1). Throws FAILED_PRECONDITION when the container does not run.
   */
  top(
    id: string,
    psArgs: string,
  ): Promise<{ readonly titles: readonly string[]; readonly processes: readonly string[][] }>;
  stats(id: string): Promise<ContainerStatsData>;
  start(id: string): Promise<void>;
  stop(id: string, options: StopOptions): Promise<void>;
  /**
   * `signal` is a name or number ("SIGTERM", "9"). After SIGKILL it resolves when the container has exited. Throws
   * FAILED_PRECONDITION when the container does not run.
   */
  kill(id: string, signal: string): Promise<void>;
  /** `force` also removes a running container, and `volumes` also removes its anonymous volumes. */
  remove(
    id: string,
    options: { readonly force: boolean; readonly volumes: boolean },
  ): Promise<void>;
  /** Resolves when the condition is true. "not-running" is true immediately for a stopped container. */
  wait(
    id: string,
    condition: "not-running" | "next-exit" | "removed",
    signal: AbortSignal,
  ): Promise<{ readonly exitCode: number; readonly error: string }>;
  exec(id: string, options: ExecOptions): Promise<StdioSession>;
  /** Adds an event of this container to the events of the node. */
  emit(id: string, action: string, attributes: Readonly<Record<string, string>>): void;
  attach(id: string, options: AttachOptions): Promise<StdioSession>;
  /** Sets the size of the container's own terminal. */
  resize(id: string, height: number, width: number): Promise<void>;
  rename(id: string, name: string): Promise<void>;
  /**
   * Connects the container to a network: immediately if it runs, and at each start. Throws NOT_FOUND for an unknown
   * network, ALREADY_EXISTS when it is connected, and FAILED_PRECONDITION when it belongs to a task or uses the network
   * of the host or of another container.
   */
  connect(
    id: string,
    endpoint: {
      readonly network: string;
      readonly aliases: readonly string[];
      readonly ip?: string;
      readonly mac?: string;
      readonly options?: EndpointOptions;
    },
  ): Promise<void>;
  /** Disconnects the container from a network. Throws NOT_FOUND when it is not connected, unless `force` is set. */
  disconnect(id: string, network: string, force: boolean): Promise<void>;
  /**
   * An empty `name` lets the daemon choose one. Throws NOT_FOUND when this node lacks the image, ALREADY_EXISTS for a
   * name in use.
   */
  create(
    name: string,
    options: ContainerConfig,
  ): Promise<{ readonly id: string; readonly warnings: readonly string[] }>;
  restart(id: string, options: StopOptions): Promise<void>;
  /** Throws FAILED_PRECONDITION when the container does not run or is paused already. */
  pause(id: string): Promise<void>;
  unpause(id: string): Promise<void>;
  /** Returns warnings. */
  update(id: string, options: ContainerUpdateOptions): Promise<string[]>;
  /** The paths that differ from the image. */
  changes(id: string): Promise<readonly ChangedPathData[]>;
  /** The size of the container's writable layer. */
  writtenBytes(id: string): Promise<number>;
  /** Reads the metadata of a file. Throws NOT_FOUND with a message that names the path. */
  statPath(id: string, path: string, signal: AbortSignal): Promise<PathStatData>;
  /** A tar archive of a file or folder. */
  readArchive(id: string, path: string, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>>;
  /** A tar archive of the whole root file system, without mounts. */
  exportFiles(id: string, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>>;
  /**
   * Unpacks a tar archive into a folder. Throws NOT_FOUND; INVALID_ARGUMENT when it is not a tar archive;
   * PERMISSION_DENIED when the folder is read-only. `noOverwriteDirNonDir` refuses to replace a folder by a file, and a
   * file by a folder.
   */
  writeArchive(
    id: string,
    path: string,
    archive: Readable,
    options: { readonly noOverwriteDirNonDir: boolean; readonly asUser: boolean },
    signal: AbortSignal,
  ): Promise<void>;
}
