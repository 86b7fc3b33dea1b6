import type { Cluster, ClusterInput } from "../gen/skep/Cluster.ts";
import type { Config, ConfigInput } from "../gen/skep/Config.ts";
import type { Network, NetworkInput } from "../gen/skep/Network.ts";
import type { Node, NodeInput } from "../gen/skep/Node.ts";
import type { Release, ReleaseInput } from "../gen/skep/Release.ts";
import type { Secret, SecretInput } from "../gen/skep/Secret.ts";
import type { Service, ServiceInput } from "../gen/skep/Service.ts";
import type { SiteCertificate, SiteCertificateInput } from "../gen/skep/SiteCertificate.ts";
import type { StackExpiry, StackExpiryInput } from "../gen/skep/StackExpiry.ts";
import type { StackVariables, StackVariablesInput } from "../gen/skep/StackVariables.ts";
import type { Task, TaskInput } from "../gen/skep/Task.ts";
import type { Volume, VolumeInput } from "../gen/skep/Volume.ts";

/** The stored objects of each table: decoded, with every field present, and frozen. */
export interface ObjectOf {
  cluster: Cluster;
  node: Node;
  service: Service;
  task: Task;
  network: Network;
  secret: Secret;
  config: Config;
  variables: StackVariables;
  certificate: SiteCertificate;
  expiry: StackExpiry;
  volume: Volume;
  release: Release;
}

/** New objects, as callers may pass them. Missing fields get their defaults. */
export interface InputOf {
  cluster: ClusterInput;
  node: NodeInput;
  service: ServiceInput;
  task: TaskInput;
  network: NetworkInput;
  secret: SecretInput;
  config: ConfigInput;
  variables: StackVariablesInput;
  certificate: SiteCertificateInput;
  expiry: StackExpiryInput;
  volume: VolumeInput;
  release: ReleaseInput;
}

/** One of the store's tables. */
export type TableName = keyof ObjectOf;

/** All tables, in the order of snapshots: objects come after those that they refer to. */
export const tableNames = [
  "cluster",
  "node",
  "network",
  "secret",
  "config",
  "variables",
  "certificate",
  "service",
  "task",
  "expiry",
  "volume",
  "release",
] as const satisfies readonly TableName[];

/** A committed change. `previous` is the object before an update or removal. */
export type StoreEvent = {
  [T in TableName]: {
    readonly kind: "create" | "update" | "remove";
    readonly table: T;
    /** The object after the change; for a removal, the object removed. */
    readonly object: ObjectOf[T];
    readonly previous?: ObjectOf[T];
  };
}[TableName];

/** The index of the entry that last wrote the object; 0 if none did. */
export function versionOf(object: ObjectOf[TableName]): number {
  return object.meta?.version?.index ?? 0;
}
