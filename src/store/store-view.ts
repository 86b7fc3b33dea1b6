import type { Cluster } from "../gen/skep/Cluster.ts";
import type { Node } from "../gen/skep/Node.ts";
import type { Service } from "../gen/skep/Service.ts";
import type { Task } from "../gen/skep/Task.ts";
import type { Volume } from "../gen/skep/Volume.ts";
import type { ServiceTrait } from "../model/service-traits.ts";
import type { InputOf, ObjectOf, TableName } from "./objects.ts";

/** Tables whose names are unique, ignoring case. */
export type NamedTable = "service" | "network" | "secret" | "config";

/** Read access to all objects. Do not keep a view over an await, because it would show later changes too. */
export interface StoreView {
  /** Index of the last applied entry. */
  readonly index: number;
  /** The cluster object; undefined before the cluster is created. */
  cluster(): Cluster | undefined;
  get<T extends TableName>(table: T, id: string): ObjectOf[T] | undefined;
  /** All objects of the table. This is a full scan, too slow for code that runs with each change. */
  all<T extends TableName>(table: T): Iterable<ObjectOf[T]>;
  count(table: TableName): number;
  byName<T extends NamedTable>(table: T, name: string): ObjectOf[T] | undefined;
  /** Several nodes may have the same host name. */
  nodesByHostname(hostname: string): readonly Node[];
  /** Objects whose id starts with `prefix`, sorted by id. This is a full scan, for user commands. */
  byIdPrefix<T extends TableName>(table: T, prefix: string): readonly ObjectOf[T][];
  tasksOfService(serviceId: string): readonly Task[];
  tasksOfNode(nodeId: string): readonly Task[];
  tasksOfSlot(serviceId: string, slot: number): readonly Task[];
  /** Services whose current spec refers to the object. */
  servicesUsingNetwork(networkId: string): readonly Service[];
  servicesUsingSecret(secretId: string): readonly Service[];
  servicesUsingConfig(configId: string): readonly Service[];
  servicesWith(trait: ServiceTrait): readonly Service[];
  /** Several volumes have one name if their services run on different nodes. */
  volumesNamed(name: string): readonly Volume[];
  /** The volumes that list the service among their present or former users. */
  volumesUsedBy(serviceName: string): readonly Volume[];
}

/** A view that includes its own changes. They become visible to others when the transaction is committed. */
export interface Transaction extends StoreView {
  /** Number of objects that the transaction would write. */
  readonly actionCount: number;
  /**
   * Adds an object. Its meta is set when the entry is applied. Throws INVALID_ARGUMENT without an id, and
   * ALREADY_EXISTS when the id or name is in use.
   */
  create<T extends TableName>(table: T, object: InputOf[T]): void;
  /**
   * Replaces an object. `meta.version` must be the version that was read. Throws OUT_OF_DATE ("update out of sequence")
   * when the object has changed since, NOT_FOUND when it was removed, and ALREADY_EXISTS when the name is in use.
   */
  update<T extends TableName>(table: T, object: ObjectOf[T]): void;
  /** Throws NOT_FOUND when there is no such object. */
  remove(table: TableName, id: string): void;
  /** A copy with the changes so far, for a simulation. It is never committed. */
  scratch(): Transaction;
}
