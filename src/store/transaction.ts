import { ClusterError } from "../base/errors.ts";
import type { Cluster } from "../gen/skep/Cluster.ts";
import type { Node } from "../gen/skep/Node.ts";
import type { Service } from "../gen/skep/Service.ts";
import type { Task } from "../gen/skep/Task.ts";
import type { Volume } from "../gen/skep/Volume.ts";
import type { ServiceTrait } from "../model/service-traits.ts";
import { sizeOf } from "../model/size-of.ts";
import { deepFreeze } from "./deep-freeze.ts";
import { assertMovesForward } from "./invariants.ts";
import { withIdPrefix } from "./live-view.ts";
import { completeObject } from "./object-codecs.ts";
import { type InputOf, type ObjectOf, type TableName, tableNames, versionOf } from "./objects.ts";
import { alreadyExists, nameTaken, outOfDate } from "./refusals.ts";
import type { StoreChange } from "./store-entry.ts";
import type { NamedTable, Transaction } from "./store-view.ts";
import { createTables, type Tables, tableOf } from "./tables/tables.ts";

/** A spec counts as one more action for each 160 KiB, so that a batch of 50 fits twice into an entry of the log. */
const bytesPerAction = 160 * 1024;

/**
 * A transaction whose changes are kept separately from the tables. Each object is written at most once, even if it was
 * changed several times.
 */
export class OverlayTransaction implements Transaction {
  readonly index: number;
  readonly #base: Tables;
  readonly #overlay = createTables();
  /** The last change of each object, by id; null when it was created and removed again. */
  readonly #touched = noChanges();
  /** How many actions a task counts as, by its spec. */
  readonly #weights = new Map<object, number>();
  #actionCount = 0;

  constructor(base: Tables, index: number) {
    this.#base = base;
    this.index = index;
  }

  /** The changes to propose. */
  changes(): readonly StoreChange[] {
    return tableNames.flatMap((table) =>
      [...this.#touched[table].values()].filter((change) => change !== null),
    );
  }

  /**
   * The number of changed objects. One with a large spec counts as several, so that a batch always fits into an entry
   * of the log.
   */
  get actionCount(): number {
    return this.#actionCount;
  }

  create<T extends TableName>(table: T, input: InputOf[T]): void {
    const object = deepFreeze(completeObject(table, { ...input, meta: null }));
    if (object.id === "") throw new ClusterError("INVALID_ARGUMENT", `the new ${table} has no id`);
    if (this.get(table, object.id) !== undefined) throw alreadyExists(table, object.id);
    this.#checkName(table, object);
    const before = this.#touched[table].get(object.id);
    // An object that was removed and created again in this transaction replaces the stored one.
    const expectedIndex = before?.expectedIndex ?? 0;
    this.#write(table, object, before ? "update" : "create", expectedIndex);
  }

  update<T extends TableName>(table: T, object: ObjectOf[T]): void {
    const current = this.get(table, object.id);
    if (current === undefined) throw notFound(table, object.id);
    if (versionOf(current) !== versionOf(object)) throw outOfDate(table, object.id);
    if (table === "task") assertMovesForward(current as Task, object as Task);
    this.#checkName(table, object);
    const before = this.#touched[table].get(object.id);
    const kind = before?.kind === "create" ? "create" : "update";
    this.#write(table, deepFreeze(object), kind, before?.expectedIndex ?? versionOf(current));
  }

  remove(table: TableName, id: string): void {
    const current = this.get(table, id);
    if (current === undefined) throw notFound(table, id);
    const before = this.#touched[table].get(id);
    const expectedIndex = before?.expectedIndex ?? versionOf(current);
    const change = { kind: "remove", table, expectedIndex, object: current };
    tableOf(this.#overlay, table).delete(id);
    this.#record(table, id, before?.kind === "create" ? null : (change as StoreChange));
  }

  scratch(): Transaction {
    const copy = new OverlayTransaction(this.#base, this.index);
    for (const table of tableNames) {
      for (const [id, change] of this.#touched[table]) copy.#record(table, id, change);
      const objects = tableOf(this.#overlay, table).values();
      for (const object of objects) tableOf(copy.#overlay, table).put(object);
    }
    return copy;
  }

  cluster(): Cluster | undefined {
    for (const cluster of this.all("cluster")) return cluster;
    return undefined;
  }

  get<T extends TableName>(table: T, id: string): ObjectOf[T] | undefined {
    return this.#touched[table].has(id)
      ? tableOf(this.#overlay, table).get(id)
      : tableOf(this.#base, table).get(id);
  }

  all<T extends TableName>(table: T): Iterable<ObjectOf[T]> {
    const [stored, touched] = [tableOf(this.#base, table), this.#touched[table]];
    if (touched.size === 0) return stored.values();
    const untouched = stored.toArray().filter(({ id }) => !touched.has(id));
    return untouched.concat(tableOf(this.#overlay, table).toArray());
  }

  count(table: TableName): number {
    let touchedInBase = 0;
    for (const id of this.#touched[table].keys()) {
      if (this.#base[table].get(id) !== undefined) touchedInBase += 1;
    }
    return this.#base[table].size - touchedInBase + this.#overlay[table].size;
  }

  byName<T extends NamedTable>(table: T, name: string): ObjectOf[T] | undefined {
    const changed = tableOf(this.#overlay, table).byName(name);
    if (changed !== undefined) return changed;
    const stored = tableOf(this.#base, table).byName(name);
    return stored !== undefined && !this.#touched[table].has(stored.id) ? stored : undefined;
  }

  nodesByHostname(hostname: string): readonly Node[] {
    return this.#merged("node", (tables) => tables.node.byHostname.get(hostname.toLowerCase()));
  }

  byIdPrefix<T extends TableName>(table: T, prefix: string): readonly ObjectOf[T][] {
    return withIdPrefix(this.all(table), prefix);
  }

  tasksOfService(serviceId: string): readonly Task[] {
    return this.#merged("task", (tables) => tables.task.byService.get(serviceId));
  }

  tasksOfNode(nodeId: string): readonly Task[] {
    return this.#merged("task", (tables) => tables.task.byNode.get(nodeId));
  }

  tasksOfSlot(serviceId: string, slot: number): readonly Task[] {
    return this.#merged("task", (tables) => tables.task.bySlot.get(serviceId, slot));
  }

  servicesUsingNetwork(networkId: string): readonly Service[] {
    return this.#merged("service", (tables) => tables.service.byNetwork.get(networkId));
  }

  servicesUsingSecret(secretId: string): readonly Service[] {
    return this.#merged("service", (tables) => tables.service.bySecret.get(secretId));
  }

  servicesUsingConfig(configId: string): readonly Service[] {
    return this.#merged("service", (tables) => tables.service.byConfig.get(configId));
  }

  servicesWith(trait: ServiceTrait): readonly Service[] {
    return this.#merged("service", (tables) => tables.service.byTrait.get(trait));
  }

  volumesNamed(name: string): readonly Volume[] {
    return this.#merged("volume", (tables) => tables.volume.named.get(name));
  }

  volumesUsedBy(serviceName: string): readonly Volume[] {
    return this.#merged("volume", (tables) => tables.volume.byUser.get(serviceName));
  }

  #write<T extends TableName>(
    table: T,
    object: ObjectOf[T],
    kind: "create" | "update",
    expectedIndex: number,
  ): void {
    tableOf(this.#overlay, table).put(object);
    const change = { kind, table, expectedIndex, object };
    this.#record(table, object.id, change as StoreChange);
  }

  #record(table: TableName, id: string, change: StoreChange | null): void {
    const before = this.#touched[table].get(id);
    this.#actionCount += this.#weightOf(change) - this.#weightOf(before);
    this.#touched[table].set(id, change);
  }

  #weightOf(change: StoreChange | null | undefined): number {
    if (!change) return 0;
    const spec = change.kind !== "remove" && change.table === "task" && change.object.spec;
    if (!spec) return 1;
    const cached = this.#weights.get(spec);
    if (cached !== undefined) return cached;
    const weight = 1 + Math.floor(sizeOf(spec) / bytesPerAction);
    this.#weights.set(spec, weight);
    return weight;
  }

  #checkName<T extends TableName>(table: T, object: ObjectOf[T]): void {
    const name = tableOf(this.#base, table).nameKeyOf(object);
    if (name === undefined) return;
    const owner = this.byName(table as NamedTable, name);
    if (owner !== undefined && owner.id !== object.id) throw nameTaken(table, name);
  }

  #merged<T extends TableName>(
    table: T,
    find: (tables: Tables) => Iterable<ObjectOf[T]>,
  ): readonly ObjectOf[T][] {
    const stored = find(this.#base);
    const touched = this.#touched[table];
    if (touched.size === 0) return [...stored];
    const merged: ObjectOf[T][] = [];
    for (const object of stored) {
      if (!touched.has(object.id)) merged.push(object);
    }
    for (const object of find(this.#overlay)) merged.push(object);
    return merged;
  }
}

function noChanges(): Record<TableName, Map<string, StoreChange | null>> {
  return {
    cluster: new Map(),
    node: new Map(),
    service: new Map(),
    task: new Map(),
    network: new Map(),
    secret: new Map(),
    config: new Map(),
    variables: new Map(),
    expiry: new Map(),
    certificate: new Map(),
    volume: new Map(),
    release: new Map(),
  };
}

function notFound(table: TableName, id: string): ClusterError {
  return new ClusterError("NOT_FOUND", `${table} ${id} not found`);
}
