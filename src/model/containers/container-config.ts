import type { Mount } from "../../gen/skep/Mount.ts";
import type { HealthcheckConfig } from "../images/image-config.ts";
import type { ContainerLink } from "./container-link.ts";
import type { EndpointOptions } from "./endpoint-options.ts";
import type { HostOptions } from "./host-options.ts";

export type RestartPolicyName = "no" | "on-failure" | "always" | "unless-stopped";

/** Whether the daemon starts a container again after it has exited (Docker API v1.50, RestartPolicy). */
export interface ContainerRestartPolicy {
  readonly name: RestartPolicyName;
  /** How often "on-failure" restarts the container; 0 = without a limit. */
  readonly retriesMax: number;
}

/** A port to publish. hostPort 0 means any free port, and hostIp "" means all addresses of the host. */
export interface PortBinding {
  readonly containerPort: number;
  readonly protocol: "tcp" | "udp";
  readonly hostIp: string;
  readonly hostPort: number;
}

/** A network that a container is connected to, with its settings there (Docker API v1.50, EndpointSettings). */
export interface EndpointConfig {
  /** The network's name or id. */
  readonly network: string;
  readonly aliases: readonly string[];
  /** A fixed IPv4 address; "" = any free one. */
  readonly ip: string;
  /** "" = derived from the address. */
  readonly mac: string;
  readonly options?: EndpointOptions;
}

/** Resource limits of a container; 0, -1 and "" mean no limit. */
export interface ContainerLimits {
  readonly memoryBytes: number;
  readonly memoryReservationBytes: number;
  /** The limit of memory and swap together; 0 = twice the memory, -1 = no limit. */
  readonly memorySwapBytes: number;
  readonly nanoCpus: number;
  readonly cpuShares: number;
  readonly cpuPeriodUs: number;
  readonly cpuQuotaUs: number;
  readonly cpusetCpus: string;
  readonly cpusetMems: string;
  readonly pids: number;
}

/**
 * The configuration of a container that was created through the API, with Docker's names (Docker API v1.50,
 * /containers/create). "" stands for a field that was not set. Standalone containers are stored with it.
 */
export interface ContainerConfig {
  readonly image: string;
  readonly entrypoint: readonly string[] | undefined;
  readonly cmd: readonly string[] | undefined;
  /** "NAME=value"; "NAME" without a value removes a variable of the image. */
  readonly env: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  readonly workingDir: string;
  readonly user: string;
  readonly hostname: string;
  readonly domainname: string;
  readonly tty: boolean;
  readonly openStdin: boolean;
  readonly stdinOnce: boolean;
  readonly attachStdin: boolean;
  readonly attachStdout: boolean;
  readonly attachStderr: boolean;
  readonly readOnly: boolean;
  readonly init: boolean | undefined;
  readonly autoRemove: boolean;
  readonly stopSignal: string;
  /** Time between the stop signal and SIGKILL; negative = no limit, undefined = the default. */
  readonly stopTimeoutMs: number | undefined;
  readonly healthcheck: HealthcheckConfig | undefined;
  readonly restart: ContainerRestartPolicy;
  readonly mounts: readonly Mount[];
  /** The values of "-v" as they were given; only `inspect` shows them. */
  readonly binds: readonly string[];
  /** "NAME[:ro]" of the containers whose mounts it shares. These mounts are the last `inheritedMounts` of `mounts`. */
  readonly volumesFrom?: readonly string[];
  readonly inheritedMounts?: number;
  /** Maps a path in the container to mount options such as "size=64m,exec". */
  readonly tmpfs: Readonly<Record<string, string>>;
  /** Paths in the container that get an anonymous volume. */
  readonly volumes: readonly string[];
  /** The driver of volumes whose mount names none. */
  readonly volumeDriver?: string;
  /** "80/tcp" */
  readonly exposedPorts: readonly string[];
  readonly portBindings: readonly PortBinding[];
  readonly publishAllPorts: boolean;
  /** "bridge", "host", "none", "container:NAME", or a network's name or id; "" = bridge. */
  readonly networkMode: string;
  readonly endpoints: readonly EndpointConfig[];
  readonly macAddress: string;
  readonly dns: readonly string[];
  readonly dnsSearch: readonly string[];
  readonly dnsOptions: readonly string[];
  /** "name:address" */
  readonly extraHosts: readonly string[];
  readonly limits: ContainerLimits;
  readonly oomScoreAdj: number;
  readonly capabilityAdd: readonly string[];
  readonly capabilityDrop: readonly string[];
  readonly groupAdd: readonly string[];
  readonly ulimits: readonly {
    readonly name: string;
    readonly soft: number;
    readonly hard: number;
  }[];
  readonly sysctls: Readonly<Record<string, string>>;
  /** Size of /dev/shm; 0 = 64 MiB. */
  readonly shmBytes: number;
  readonly noNewPrivileges: boolean;
  /** This field and the optional ones below are absent from containers that an older version stored. */
  readonly privileged?: boolean;
  readonly devices?: readonly {
    readonly hostPath: string;
    readonly path: string;
    /** Some of "r", "w", "m". */
    readonly access: string;
  }[];
  /** Namespaces that the container shares with the host. */
  readonly hostNamespaces?: readonly ("pid" | "ipc" | "uts")[];
  readonly links?: readonly ContainerLink[];
  readonly hostOptions?: HostOptions;
  /** The values of "--security-opt" as they were given; only `inspect` shows them. */
  readonly securityOptions?: readonly string[];
  readonly logDriver: string;
  readonly logOptions: Readonly<Record<string, string>>;
}
