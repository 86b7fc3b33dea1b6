import { Level } from "level";
import { syncFolder } from "../../base/atomic-file.ts";
import { ClusterError, errorMessage, isShortage } from "../../base/errors.ts";
import { findDamagedTable, resetUnfinishedDatabase } from "../../base/leveldb-tables.ts";
import type {
  EndpointAssignment,
  EndpointAssignmentInput,
} from "../../gen/skep/EndpointAssignment.ts";
import type {
  NetworkAssignment,
  NetworkAssignmentInput,
} from "../../gen/skep/NetworkAssignment.ts";
import type {
  ServiceAssignment,
  ServiceAssignmentInput,
} from "../../gen/skep/ServiceAssignment.ts";
import type { Task, TaskInput } from "../../gen/skep/Task.ts";
import type { TaskStatus, TaskStatusInput } from "../../gen/skep/TaskStatus.ts";
import { type MessageCodec, messageCodec } from "../../rpc/load-proto.ts";
import { type AssignmentDelta, type AssignmentSet, emptyAssignmentSet } from "./assignment-set.ts";

type Operation = { type: "put"; key: string; value: Buffer } | { type: "del"; key: string };

// Keys are "<kind>/<id>", values are encoded messages. Secrets, configs, tunnel keys and TLS keys are never written to
// disk. Neither are routes and volume commands, which only a leader can confirm as current.
const taskCodec = messageCodec<TaskInput, Task>("Task");
const networkCodec = messageCodec<NetworkAssignmentInput, NetworkAssignment>("NetworkAssignment");
const endpointCodec = messageCodec<EndpointAssignmentInput, EndpointAssignment>(
  "EndpointAssignment",
);
const serviceCodec = messageCodec<ServiceAssignmentInput, ServiceAssignment>("ServiceAssignment");
const statusCodec = messageCodec<TaskStatusInput, TaskStatus>("TaskStatus");

/** A stored record that is no service, and whose value is not valid Protobuf. */
const placeholderKey = "service/barrier";

/** Its value is a decimal number. */
const checkpointKey = "checkpoint";

/**
 * Stores the node's assignments and the states of its tasks, so that a restarted daemon can continue without a manager.
 */
export class AssignmentStore {
  readonly #db: Level<string, Buffer>;
  #writeQueue: Promise<void> = Promise.resolve();
  /** Operations of failed writes (as on a full disk), by key. They are retried with the next batch. */
  readonly #unwritten = new Map<string, Operation>();
  #isClosed = false;

  private constructor(db: Level<string, Buffer>) {
    this.#db = db;
  }

  /**
   * Throws DATA_LOSS when the store is damaged; RESOURCE_EXHAUSTED when it cannot be opened for lack of disk space or
   * memory.
   */
  static async open(folder: string): Promise<AssignmentStore> {
    await resetUnfinishedDatabase(folder);
    const table = await findDamagedTable(folder);
    if (table !== undefined) throw damagedStore(folder, new Error(table));
    // `findDamagedTable` can only check tables whose index is not compressed.
    const options = { valueEncoding: "buffer", compression: false } as const;
    const db = new Level<string, Buffer>(folder, options);
    try {
      await db.open();
      // LevelDB renames the CURRENT file of a new database without syncing the folder. After a power loss the database
      // could not be opened.
      await syncFolder(folder);
    } catch (error) {
      await db.close();
      if (!isShortage(error)) throw damagedStore(folder, error);
      const cause = error instanceof Error && error.cause !== undefined ? error.cause : error;
      const text = `cannot open the node's task store ${folder}: ${errorMessage(cause)}`;
      throw new ClusterError("RESOURCE_EXHAUSTED", text, { cause: error });
    }
    return new AssignmentStore(db);
  }

  /** Throws DATA_LOSS when a record cannot be read. The store is closed then. */
  async load(): Promise<{ set: AssignmentSet; statuses: ReadonlyMap<string, TaskStatus> }> {
    try {
      const set = {
        ...emptyAssignmentSet,
        task: await this.#read("task", taskCodec),
        network: await this.#read("network", networkCodec),
        endpoint: await this.#read("endpoint", endpointCodec),
        service: await this.#read("service", serviceCodec),
      };
      return { set, statuses: await this.#read("status", statusCodec) };
    } catch (error) {
      await this.#db.close();
      throw damagedStore(this.#db.location, error);
    }
  }

  /** Writes the changed items without fsync. The managers resend anything that is lost in a machine crash. */
  save(deltas: readonly AssignmentDelta[], set: AssignmentSet): Promise<void> {
    const operations = deltas.flatMap(({ kind, id, item }): Operation[] => {
      if (kind !== "task" && kind !== "network" && kind !== "endpoint" && kind !== "service")
        return [];
      const key = `${kind}/${id}`;
      if (item === undefined) return [{ type: "del", key }];
      return [{ type: "put", key, value: encodeItem(kind, id, set) }];
    });
    return this.#write(operations);
  }

  /** See `HistoryGuard`. Throws like `load`. */
  async loadCheckpoint(): Promise<number> {
    try {
      return Number((await this.#db.get(checkpointKey))?.toString() ?? 0);
    } catch (error) {
      await this.#db.close();
      throw damagedStore(this.#db.location, error);
    }
  }

  saveCheckpoint(checkpoint: number): Promise<void> {
    return this.#write([{ type: "put", key: checkpointKey, value: Buffer.from(`${checkpoint}`) }]);
  }

  saveStatus(taskId: string, status: TaskStatus): Promise<void> {
    return this.#write([
      { type: "put", key: `status/${taskId}`, value: statusCodec.encode(status) },
    ]);
  }

  removeStatus(taskId: string): Promise<void> {
    return this.#write([{ type: "del", key: `status/${taskId}` }]);
  }

  async close(): Promise<void> {
    await this.#writeQueue;
    if (this.#unwritten.size > 0) await this.#writeNow([]).catch(() => {});
    this.#isClosed = true;
    await this.#db.close();
  }

  // Writes one batch after the other, because LevelDB may reorder overlapping batches.
  #write(operations: Operation[]): Promise<void> {
    if (operations.length === 0) return Promise.resolve();
    const written = this.#writeQueue.then(() => this.#writeNow(operations));
    this.#writeQueue = written.catch(() => {});
    return written;
  }

  async #writeNow(operations: Operation[]): Promise<void> {
    try {
      // Reopen after a failure. After a torn write, LevelDB accepts further writes but drops them on the next open.
      if (this.#unwritten.size > 0 && !this.#isClosed) {
        await this.#db.close();
        await this.#db.open();
      }
      await this.#db.batch([...this.#unwritten.values(), ...operations]);
      this.#unwritten.clear();
    } catch (error) {
      for (const operation of operations) this.#unwritten.set(operation.key, operation);
      throw error;
    }
  }

  async #read<T>(prefix: string, codec: MessageCodec<never, T>): Promise<Map<string, T>> {
    const found = new Map<string, T>();
    // "0" follows "/" in ASCII, so this range covers exactly the keys with the prefix.
    for await (const [key, value] of this.#db.iterator({ gte: `${prefix}/`, lt: `${prefix}0` })) {
      if (key !== placeholderKey) found.set(key.slice(prefix.length + 1), codec.decode(value));
    }
    return found;
  }
}

function damagedStore(folder: string, cause: unknown): ClusterError {
  return new ClusterError(
    "DATA_LOSS",
    `cannot read the node's task store ${folder}; move it away and start the daemon again: the managers will send the tasks again`,
    { cause },
  );
}

/** Omits `tunnel` and `peer`, which hold WireGuard keys. */
function encodeItem(
  kind: "task" | "network" | "endpoint" | "service",
  id: string,
  set: AssignmentSet,
): Buffer {
  switch (kind) {
    case "task":
      return taskCodec.encode(set.task.get(id) ?? { id });
    case "network":
      return networkCodec.encode({ id, ...set.network.get(id), tunnel: null });
    case "endpoint":
      return endpointCodec.encode({ id, ...set.endpoint.get(id), peer: null });
    case "service":
      return serviceCodec.encode(set.service.get(id) ?? { id });
  }
}
