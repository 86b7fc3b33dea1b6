import type { HostOptions } from "../model/containers/host-options.ts";
import type { LogConfig } from "../model/containers/log-config.ts";

/** One bind or tmpfs mount of a container. */
export interface MountSpec {
  readonly type: "bind" | "tmpfs";
  /** Absolute host path for a bind; ignored for a tmpfs. */
  readonly source: string;
  /** Absolute path in the container. */
  readonly target: string;
  readonly readOnly: boolean;
  /** More mount options, such as "rslave", "noexec" or "size=64m". "bind" excludes the mounts below the source. */
  readonly options: readonly string[];
  /** "writable" or "readonly", as `BindOptions.submounts` in proto/types.proto. */
  readonly submounts?: string;
  /** The name of the volume that contains the source. */
  readonly volume?: string;
  /** The plugin of that volume; absent for the local driver. */
  readonly volumeDriver?: string;
  /**
   * Whether the daemon manages the source folder. With --userns-remap, only such mounts are idmapped, so that the
   * container's root owns root's files.
   */
  readonly isManaged?: boolean;
  /**
   * For a file mount: the host path of the file in a folder that may be mounted as a whole. `target` then becomes a
   * symlink into that mount. See `rootfs/linked-files.ts`.
   */
  readonly linkTo?: string;
}

/** A secret or config, which is stored on a tmpfs of the host and mounted read-only into the container. */
export interface FileSpec {
  /** Absolute path in the container. */
  readonly path: string;
  readonly content: Uint8Array;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

/** A resource limit such as `{ name: "nofile", soft: 1024, hard: 4096 }`; -1 is unlimited. */
export interface UlimitSpec {
  readonly name: string;
  readonly soft: number;
  readonly hard: number;
}

/** A device of the host that a container may use. */
export interface DeviceSpec {
  /** A device node, or a folder with device nodes. */
  readonly hostPath: string;
  /** Absolute path in the container. */
  readonly path: string;
  /** Any of "r" (read), "w" (write) and "m" (mknod). */
  readonly access: string;
}

/** The contents of the files that replace the image's own in /etc. */
export interface EtcFiles {
  readonly hosts: string;
  readonly resolvConf: string;
  readonly hostname: string;
}

export interface ContainerResources {
  readonly memoryBytes?: number;
  /** The soft limit that the kernel enforces when the host is short of memory. */
  readonly memoryReservationBytes?: number;
  /**
   * The limit of memory and swap together; -1 = no limit. When absent, it is twice the memory limit.
   */
  readonly memorySwapBytes?: number;
  /** 1e9 is one processor. */
  readonly nanoCpus?: number;
  /** The period in which `nanoCpus` is enforced; 100 ms when absent. */
  readonly cpuPeriodUs?: number;
  /** Relative weight among containers; the kernel's default is 1024. */
  readonly cpuShares?: number;
  /** The processors that the container may run on, "0-2,4". */
  readonly cpusetCpus?: string;
  readonly cpusetMems?: string;
  readonly pids?: number;
}

/** Everything that the runtime needs to create a container. */
export interface ContainerSpec {
  /** 1 to 64 characters of a-z, 0-9, "-" and "_"; unique in this data root. */
  readonly id: string;
  readonly name: string;
  /** The image of a task's container. */
  readonly imageId?: string;
  /** Unpacked image layers, topmost first. */
  readonly layerPaths: readonly string[];
  /** The program and its arguments; not empty. */
  readonly args: readonly string[];
  /** "NAME=value", or "NAME" for a variable that must not get a default. */
  readonly env: readonly string[];
  /** Secret environment variables. Like the contents of `files`, they are stored only on a tmpfs. */
  readonly secretEnv?: Readonly<Record<string, string>>;
  /**
   * If set, starting the container does not run its program. PID 1 just waits, keeping the container alive for `exec`.
   */
  readonly isIdle?: boolean;
  readonly cwd: string;
  /** "", "name", "uid", "name:group" or "uid:gid", looked up in the image. */
  readonly user: string;
  /** Supplementary groups by name or number. */
  readonly groups: readonly string[];
  readonly hostname: string;
  readonly tty: boolean;
  readonly openStdin: boolean;
  /** Whether standard input stays open after a client detaches. */
  readonly keepStdinOpen?: boolean;
  readonly readOnly: boolean;
  /** Whether the program runs below an init process (the host's tini or catatonit). */
  readonly init: boolean;
  readonly mounts: readonly MountSpec[];
  readonly files: readonly FileSpec[];
  readonly resources: ContainerResources;
  readonly capabilities: { readonly add: readonly string[]; readonly drop: readonly string[] };
  readonly sysctls: Readonly<Record<string, string>>;
  readonly ulimits: readonly UlimitSpec[];
  readonly oomScoreAdj?: number;
  /**
   * Path of an existing network namespace. When absent, the container gets a new one with only a loopback interface.
   */
  readonly networkNamespacePath?: string;
  /** Whether the container uses the host's network namespace. */
  readonly hostNetwork?: boolean;
  readonly etcFiles: EtcFiles;
  readonly labels: Readonly<Record<string, string>>;
  /** The default signal of `stop`: "SIGTERM", "TERM" or a number. */
  readonly stopSignal: string;
  /** The default time between the stop signal and SIGKILL; 10 s when absent. */
  readonly stopGraceMs?: number;
  /** `image` is the image name for the "tag" log option. Without these settings, the log is a single file of 20 MiB. */
  readonly log?: LogConfig & { readonly image: string };
  readonly noNewPrivileges?: boolean;
  /** Grants all capabilities and all devices of the host, without a seccomp filter or masked paths. */
  readonly privileged?: boolean;
  readonly devices?: readonly DeviceSpec[];
  /** Namespaces that the container shares with the host. With `uts`, `hostname` has no effect. */
  readonly hostNamespaces?: readonly ("pid" | "ipc" | "uts")[];
  /** Size of /dev/shm; 64 MiB when absent. */
  readonly shmBytes?: number;
  /** Whether it gets the built-in seccomp profile even if the daemon has another default. */
  readonly hasBuiltinSeccomp?: boolean;
  readonly hostOptions?: HostOptions;
}

/** How a container exited. `exitCode` is 128 + N after signal N, and 137 when the real exit code is unknown. */
export interface ExitStatus {
  readonly exitCode: number;
  readonly oomKilled: boolean;
  readonly finishedAtMs: number;
  /** Explains an exit code that does not come from the program, as after a restart of the host. */
  readonly reason?: string;
}

export type ContainerState = "created" | "running" | "exited";

/** The current state of a container. */
export interface ContainerInfo {
  readonly id: string;
  readonly name: string;
  readonly state: ContainerState;
  /** Process id in the host's namespace; 0 after the exit. */
  readonly pid: number;
  readonly createdAtMs: number;
  /** 0 until started. */
  readonly startedAtMs: number;
  readonly exit?: ExitStatus;
  /** How many of its processes the OOM killer has ended; absent for none. */
  readonly oomKills?: number;
  /** Absent for an unconfined container. */
  readonly apparmorProfile?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly tty: boolean;
}

/** A command to run in a running container. */
export interface ExecSpec {
  readonly args: readonly string[];
  /** Variables in addition to the container's, "NAME=value". */
  readonly env: readonly string[];
  /** "" = the container's. */
  readonly cwd: string;
  /** "" = the container's. */
  readonly user: string;
  readonly tty: boolean;
  /** Whether the command gets an input stream. Otherwise it reads end-of-file. */
  readonly openStdin: boolean;
  /** A health check: it has no input and no terminal, and its caller reads all output. That allows a cheaper start. */
  readonly isProbe?: boolean;
  readonly privileged?: boolean;
  /** The initial size of the terminal, in characters. */
  readonly consoleSize?: { readonly height: number; readonly width: number };
}
