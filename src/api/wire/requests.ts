import type { DriverJson } from "./common.ts";
import type { IpamConfigJson } from "./network.ts";
import type { ServiceSpecJson } from "./service.ts";
import type { SwarmSpecJson } from "./swarm.ts";

// Request bodies other than object specs. Only the fields that Skep's clients use are declared.

type Texts = Readonly<Record<string, string>>;
type Optional<T> = { readonly [K in keyof T]?: T[K] | undefined };
type Membership = Record<"ListenAddr" | "AdvertiseAddr" | "DataPathAddr" | "Availability", string>;

export type JoinJson = Optional<Membership> & { RemoteAddrs: string[]; JoinToken: string };
export type InitJson = Optional<Membership & InitSettings> & { Spec: Partial<SwarmSpecJson> };
interface InitSettings {
  ForceNewCluster: boolean;
  DataPathPort: number;
  DefaultAddrPool: readonly string[] | null;
  SubnetSize: number;
}

export type VolumeCreateJson = { Name: string; Driver: string; DriverOpts: Texts; Labels: Texts };
export type NetworkCreateJson = { Name: string } & Optional<NetworkSettings>;
interface NetworkSettings
  extends Record<"Internal" | "Attachable" | "Ingress" | "EnableIPv6" | "ConfigOnly", boolean> {
  Driver: string;
  Scope: string;
  ConfigFrom: { Network: string };
  Labels: Texts;
  Options: Texts;
  IPAM: Optional<{ Driver: string; Options: Texts; Config: readonly IpamConfigJson[] }>;
}

/** A secret or config. Data is base64. */
export type FileSpecJson = { Name: string } & Optional<FileSettings>;
type FileSettings = { Labels: Texts; Data: string; Driver: DriverJson; Templating: DriverJson };

export type ExecJson = Optional<Process & { AttachStdout: boolean; AttachStderr: boolean }>;
export type RunJson = Optional<
  Process & { Slot: number; Entrypoint: readonly string[]; Detach: boolean }
>;
export type DebugJson = Optional<Process> & { Image: string };
interface Process extends Record<"AttachStdin" | "Tty", boolean> {
  Cmd: readonly string[];
  Env: readonly string[];
  User: string;
  WorkingDir: string;
  ConsoleSize: [rows: number, columns: number];
}

export interface DryRunJson {
  Services: readonly (ServiceSpecJson | undefined)[];
  RemovedServices: readonly string[];
  /** By their names. */
  StoppedServices?: readonly string[];
  Secrets: readonly FileSpecJson[];
  Configs?: readonly FileSpecJson[];
}
