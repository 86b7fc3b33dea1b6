import type { Node } from "../src/gen/skep/Node.ts";
import type { Task } from "../src/gen/skep/Task.ts";
import type { PlacementStore } from "../src/scheduler/placement-store.ts";
import type { ObjectOf, StoreEvent, TableName } from "../src/store/objects.ts";
import type { StoreListener } from "../src/store/store.ts";

import { MemoryProposer } from "../test/support/fakes/memory-proposer.ts";

const batchTasks = 50;

/**
 * The part of a store that the scheduler uses. It neither encodes objects nor replicates them, so that only the
 * scheduler is measured. As with Raft, changes are applied in a later turn of the event loop.
 */
export class PlainStore implements PlacementStore {
  readonly nodes = new Map<string, Node>();
  readonly tasks = new Map<string, Task>();
  readonly #tables: { readonly [K in TableName]?: Map<string, ObjectOf[K]> } = {
    node: this.nodes,
    task: this.tasks,
    service: new Map(),
  };
  readonly #tasksOfNode = new Map<string, Task[]>();
  readonly #listeners = new Set<StoreListener>();

  view(): this {
    return this;
  }

  get<T extends TableName>(table: T, id: string): ObjectOf[T] | undefined {
    return this.#table(table).get(id);
  }

  all<T extends TableName>(table: T): Iterable<ObjectOf[T]> {
    return this.#table(table).values();
  }

  // The benchmark's tasks have no volumes, so the scheduler never calls these three methods.
  byName(): undefined {
    return undefined;
  }

  cluster(): undefined {
    return undefined;
  }

  tasksOfService(): readonly Task[] {
    return [];
  }

  tasksOfSlot(): readonly Task[] {
    return [];
  }

  servicesWith(): readonly never[] {
    return [];
  }

  volumesNamed(): readonly never[] {
    return [];
  }

  tasksOfNode(nodeId: string): readonly Task[] {
    return this.#tasksOfNode.get(nodeId) ?? [];
  }

  subscribe(listener: StoreListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  onReset(): () => void {
    return () => {};
  }

  /** Has nothing to wait for, since changes are never pending. */
  async catchUp(): Promise<void> {}

  async batch(changes: Parameters<PlacementStore["batch"]>[0]): Promise<void> {
    const events: StoreEvent[] = [];
    const tx = {
      get: this.get.bind(this),
      all: this.all.bind(this),
      cluster: this.cluster,
      byName: this.byName,
      tasksOfNode: this.tasksOfNode.bind(this),
      tasksOfService: this.tasksOfService,
      tasksOfSlot: this.tasksOfSlot,
      servicesWith: this.servicesWith,
      volumesNamed: this.volumesNamed,
      update: <T extends TableName>(table: T, object: ObjectOf[T]) => {
        const previous = this.#table(table).get(object.id);
        this.#table(table).set(object.id, object);
        if ("nodeId" in object) this.#noteNode(object);
        events.push({ kind: "update", table, object, previous } as StoreEvent);
      },
    };
    for (const change of changes) {
      change(tx);
      if (events.length >= batchTasks) await this.#tell(events.splice(0));
    }
    if (events.length > 0) await this.#tell(events);
  }

  #noteNode(task: Task): void {
    const tasks = this.#tasksOfNode.get(task.nodeId);
    if (tasks === undefined) this.#tasksOfNode.set(task.nodeId, [task]);
    else tasks.push(task);
  }

  #table<T extends TableName>(table: T): Map<string, ObjectOf[T]> {
    const found: Map<string, ObjectOf[T]> | undefined = this.#tables[table];
    if (found === undefined) throw new Error(`the scheduler must not use the table ${table}`);
    return found;
  }

  async #tell(events: readonly StoreEvent[]): Promise<void> {
    await new Promise((resolve) => setImmediate(resolve));
    for (const listener of this.#listeners) listener(events, 1, false);
  }
}

/** A proposer that answers in a later turn of the event loop, as Raft does. */
export class LaterProposer extends MemoryProposer {
  override async propose(data: Uint8Array): Promise<unknown> {
    await new Promise((resolve) => setImmediate(resolve));
    return await super.propose(data);
  }
}
