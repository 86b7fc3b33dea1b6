import type { DatabaseClassification } from "../syntax/database-classification.ts";
import type { BlockerKind, UpdateReasonKind } from "../syntax/reasons/kinds.ts";
import type { AutoscaleJson } from "./autoscale.ts";
import type { DriverJson, ObjectJson, VersionJson } from "./common.ts";
import type { PrivilegesJson } from "./privileges.ts";

/** A port of a service or task. With PublishedPort 0, the cluster chooses one. */
export interface PortJson {
  Name?: string;
  Protocol?: "tcp" | "udp" | "sctp";
  TargetPort?: number;
  PublishedPort?: number;
  PublishMode?: "ingress" | "host";
  /** Skep extension: the node address or subnet on which the port is published. "" means all addresses. */
  HostIP?: string;
}

export interface EndpointSpecJson {
  Mode?: "vip" | "dnsrr";
  Ports?: PortJson[];
}

/** Durations are nanoseconds. */
export interface UpdateConfigJson {
  Parallelism: number;
  Delay?: number;
  FailureAction?: "pause" | "continue" | "rollback";
  Monitor?: number;
  MaxFailureRatio: number;
  /** Rollback settings without an order follow that of the update. */
  Order?: "stop-first" | "start-first";
}

export interface ServiceModeJson {
  Replicated?: { Replicas?: number };
  Global?: object;
  ReplicatedJob?: { MaxConcurrent?: number; TotalCompletions?: number };
  GlobalJob?: object;
}

export interface HealthcheckJson {
  Test?: string[];
  Interval?: number;
  Timeout?: number;
  Retries?: number;
  StartPeriod?: number;
  StartInterval?: number;
}

export interface MountJson {
  Type?: "bind" | "volume" | "tmpfs" | "cluster" | "npipe" | "image";
  Source?: string;
  Target?: string;
  ReadOnly?: boolean;
  Consistency?: string;
  BindOptions?: {
    Propagation?: string;
    NonRecursive?: boolean;
    CreateMountpoint?: boolean;
    ReadOnlyNonRecursive?: boolean;
    ReadOnlyForceRecursive?: boolean;
  };
  VolumeOptions?: {
    NoCopy?: boolean;
    Labels?: Record<string, string>;
    Subpath?: string;
    DriverConfig?: DriverJson;
  };
  TmpfsOptions?: { SizeBytes?: number; Mode?: number; Options?: string[][] };
}

export interface FileTargetJson {
  Name: string;
  UID: string;
  GID: string;
  /** Permission bits. */
  Mode: number;
}

export interface SecretReferenceJson {
  File?: FileTargetJson;
  SecretID: string;
  SecretName: string;
}

export interface ConfigReferenceJson {
  File?: FileTargetJson;
  Runtime?: object;
  ConfigID: string;
  ConfigName: string;
}

export interface ContainerSpecJson {
  Image?: string;
  Labels?: Record<string, string>;
  Command?: string[];
  Args?: string[];
  Hostname?: string;
  Env?: string[];
  Dir?: string;
  User?: string;
  Groups?: string[];
  Init?: boolean;
  StopSignal?: string;
  TTY?: boolean;
  OpenStdin?: boolean;
  ReadOnly?: boolean;
  Mounts?: MountJson[];
  StopGracePeriod?: number;
  Healthcheck?: HealthcheckJson;
  Hosts?: string[];
  DNSConfig?: { Nameservers?: string[]; Search?: string[]; Options?: string[] };
  Secrets?: SecretReferenceJson[];
  Configs?: ConfigReferenceJson[];
  Isolation?: string;
  Sysctls?: Record<string, string>;
  CapabilityAdd?: string[];
  CapabilityDrop?: string[];
  Ulimits?: { Name: string; Soft: number; Hard: number }[];
  OomScoreAdj?: number;
  Privileges?: PrivilegesJson;
}

export interface GenericResourceJson {
  NamedResourceSpec?: { Kind: string; Value: string };
  DiscreteResourceSpec?: { Kind: string; Value: number };
}

export interface ResourcesJson {
  NanoCPUs?: number;
  MemoryBytes?: number;
  Pids?: number;
  GenericResources?: GenericResourceJson[];
}

export interface SwapJson {
  /** Swap in addition to the memory limit; -1 for no limit. */
  SwapBytes?: number;
  /** From 0 to 100; -1 for the node's default. */
  MemorySwappiness?: number;
}

export interface ResourceRequirementsJson extends SwapJson {
  Limits?: ResourcesJson;
  Reservations?: ResourcesJson;
}

export interface RestartPolicyJson {
  Condition?: "none" | "on-failure" | "any";
  Delay?: number;
  MaxAttempts?: number;
  Window?: number;
}

export interface PlatformJson {
  Architecture?: string;
  OS?: string;
}

export interface PlacementJson {
  Constraints?: string[];
  Preferences?: { Spread?: { SpreadDescriptor: string } }[];
  MaxReplicas?: number;
  Platforms?: PlatformJson[];
}

export interface NetworkAttachmentConfigJson {
  Target?: string;
  Aliases?: string[];
  DriverOpts?: Record<string, string>;
}

export interface TaskSpecJson {
  ContainerSpec?: ContainerSpecJson;
  Resources?: ResourceRequirementsJson;
  RestartPolicy?: RestartPolicyJson;
  Placement?: PlacementJson;
  Networks?: NetworkAttachmentConfigJson[];
  LogDriver?: DriverJson;
  ForceUpdate: number;
  Runtime?: string;
  /** Set for tasks that represent a standalone container on a network of the swarm. */
  NetworkAttachmentSpec?: { ContainerID: string };
}

export interface ServiceSpecJson {
  Name: string;
  Labels: Record<string, string>;
  TaskTemplate: TaskSpecJson;
  Mode: ServiceModeJson;
  UpdateConfig?: UpdateConfigJson;
  RollbackConfig?: UpdateConfigJson;
  EndpointSpec?: EndpointSpecJson;
}

export interface UpdateStatusJson {
  State?:
    | "updating"
    | "paused"
    | "completed"
    | "rollback_started"
    | "rollback_paused"
    | "rollback_completed";
  StartedAt?: string;
  CompletedAt?: string;
  Message?: string;
  /** The paused rollback is about to be undone, unless its tasks recover. */
  AwaitsFallback?: boolean;
  /** Not part of Docker's API: `Message` in machine-readable form. */
  Reason?: { Kind: UpdateReasonKind; TaskID: string; Detail: string };
}

/** The leader's assessment of a service's health. See `ServiceStanding` in control.proto. */
export interface ServiceHealthJson {
  State: string;
  Serves: boolean;
  Wanted: number;
  Ready: number;
  Completed: number;
  HasStarted: boolean;
  /** Whether a wait is expected, for example because of an image pull or the service's own settings. */
  OnSchedule: boolean;
  Problem: string;
  /** The last task of a slot that has not completed and will not be restarted, or "". */
  GivenUpTaskID: string;
  Blocker: BlockerJson | null;
}

/** What keeps a service from making progress. See `Blocker` in blockers.proto. */
export interface BlockerJson {
  Kind: BlockerKind;
  Cause: string;
  /** "" if `Cause` ends with the remedy. */
  Remedy: string;
  StalledMs: number;
}

/** GET /services/{id}; `?status=true` adds ServiceStatus and Standing. */
export interface ServiceJson extends ObjectJson {
  Spec: ServiceSpecJson;
  /** The spec that a rollback results in. */
  PreviousSpec?: ServiceSpecJson;
  /** No earlier revision has worked, so a rollback is refused. `PreviousSpec` is then the last one that failed. */
  PreviousSpecFailed?: boolean;
  Endpoint: {
    Spec?: EndpointSpecJson;
    Ports?: PortJson[];
    VirtualIPs?: { NetworkID: string; Addr?: string }[];
  };
  UpdateStatus?: UpdateStatusJson;
  /** Not part of Docker's API: the tasks are being spread over the nodes again. */
  Rebalancing?: boolean;
  /** Not part of Docker's API: `skep stack stop` has stopped the service. */
  Stopped?: boolean;
  /** Not part of Docker's API: set while the service has an autoscaling policy. */
  Autoscale?: AutoscaleJson;
  /** Not part of Docker's API. */
  Database?: DatabaseJson;
  ServiceStatus?: { RunningTasks: number; DesiredTasks: number; CompletedTasks: number };
  /** Not part of Docker's API. */
  Standing?: ServiceHealthJson;
  JobStatus?: {
    JobIteration: VersionJson;
    LastExecution?: string;
    /** Not part of Docker's API: when a scheduled job is due next. */
    NextExecution?: string;
  };
  /** Skep's addition: the spec of this job or run-once service was written without a run, and applies from the next one. */
  AwaitsRun?: boolean;
}

/** How the leader classified a spec when it accepted it. The engine and the directory are absent if they are unknown. */
export interface DatabaseJson {
  IsDatabase: boolean;
  Engine?: string;
  DataDirectory?: string;
  /** The host paths with the database's data, which Skep does not back up. A path for each slot is that of the first. */
  HostPaths?: string[];
}

export function databaseJson({
  isDatabase,
  engine,
  directory,
}: DatabaseClassification): DatabaseJson {
  return {
    IsDatabase: isDatabase,
    ...(engine && { Engine: engine }),
    ...(directory && { DataDirectory: directory }),
  };
}

/** POST /services/create */
export interface ServiceCreateResponseJson {
  ID: string;
  Warnings: string[] | null;
}

/** POST /services/{id}/update */
export interface ServiceUpdateResponseJson {
  Warnings: string[] | null;
}

/** Whether the service's slots are numbered (from 1, or from 0 for jobs). A global service has one slot per node. */
export function hasSlots({ Spec: { Mode } }: ServiceJson): boolean {
  return Mode.Replicated !== undefined || Mode.ReplicatedJob !== undefined;
}

export function isJob({ Mode }: ServiceSpecJson): boolean {
  return (Mode.ReplicatedJob ?? Mode.GlobalJob) !== undefined;
}

/** Whether every slot runs, or has done its work and is not restarted. The service must have been read with its status. */
export function isUp({ Standing }: ServiceJson): boolean {
  return (
    Standing !== undefined && (Standing.State === "running" || Standing.Ready >= Standing.Wanted)
  );
}
