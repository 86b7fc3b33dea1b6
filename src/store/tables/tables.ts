import type { Annotations } from "../../gen/skep/Annotations.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Config } from "../../gen/skep/Config.ts";
import type { Network } from "../../gen/skep/Network.ts";
import type { Release } from "../../gen/skep/Release.ts";
import type { Secret } from "../../gen/skep/Secret.ts";
import type { SiteCertificate } from "../../gen/skep/SiteCertificate.ts";
import type { StackExpiry } from "../../gen/skep/StackExpiry.ts";
import type { StackVariables } from "../../gen/skep/StackVariables.ts";
import type { ObjectOf, TableName } from "../objects.ts";
import { NodeTable } from "./node-table.ts";
import { ServiceTable } from "./service-table.ts";
import { Table } from "./table.ts";
import { TaskTable } from "./task-table.ts";
import { VolumeTable } from "./volume-table.ts";

/** All objects in memory. */
export interface Tables {
  readonly cluster: Table<Cluster>;
  readonly node: NodeTable;
  readonly service: ServiceTable;
  readonly task: TaskTable;
  readonly network: Table<Network>;
  readonly secret: Table<Secret>;
  readonly config: Table<Config>;
  readonly variables: Table<StackVariables>;
  readonly expiry: Table<StackExpiry>;
  readonly certificate: Table<SiteCertificate>;
  readonly volume: VolumeTable;
  readonly release: Table<Release>;
}

export function createTables(): Tables {
  return {
    cluster: new Table<Cluster>(),
    node: new NodeTable(),
    service: new ServiceTable(),
    task: new TaskTable(),
    network: new Table<Network>({ nameOf: specName }),
    secret: new Table<Secret>({ nameOf: currentName }),
    config: new Table<Config>({ nameOf: currentName }),
    variables: new Table<StackVariables>(),
    expiry: new Table<StackExpiry>(),
    certificate: new Table<SiteCertificate>(),
    volume: new VolumeTable(),
    release: new Table<Release>(),
  };
}

/** Returns a table by its name. */
export function tableOf<T extends TableName>(tables: Tables, name: T): Table<ObjectOf[T]> {
  const byName: { readonly [K in TableName]: Table<ObjectOf[K]> } = tables;
  return byName[name];
}

// Earlier versions have the name of the current one.
function currentName(file: Secret | Config): string {
  return file.superseded ? "" : specName(file);
}

function specName(object: {
  readonly spec: { readonly annotations: Annotations | null } | null;
}): string {
  return object.spec?.annotations?.name ?? "";
}
