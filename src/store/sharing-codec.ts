import { crc32 } from "node:zlib";
import type { Task, TaskInput } from "../gen/skep/Task.ts";
import type { TaskSpec, TaskSpecInput } from "../gen/skep/TaskSpec.ts";
import { messageCodec } from "../rpc/load-proto.ts";
import { deepFreeze } from "./deep-freeze.ts";
import { objectCodecs } from "./object-codecs.ts";
import type { InputOf, ObjectOf, TableName } from "./objects.ts";
import { readTask, writeTask } from "./task-codec.ts";
import { bytesField, FieldReader, FieldWriter } from "./wire.ts";

const specField = 3; // Task.spec
const specCodec = messageCodec<TaskSpecInput, TaskSpec>("TaskSpec");
/**
 * Maximum number of cached specs, of about 1 KB each. With more services, some specs are encoded or decoded repeatedly.
 */
const specsMax = 1_024;
/** Larger specs are not cached. */
const specBytesMax = 16 * 1024;

interface CachedSpec {
  readonly bytes: Uint8Array;
  readonly spec: TaskSpec;
}

/**
 * Encodes and decodes objects like `objectCodecs`, but caches task specs. The tasks of a service all contain the same
 * spec, which is most of their size. Decoded tasks with equal specs share one object.
 */
export class SharingCodec {
  readonly #writer = new FieldWriter();
  /** Encoded specs, by the frozen object. */
  readonly #encoded = new Map<TaskSpec, Buffer>();
  /** Decoded specs, by the checksum of their bytes. */
  readonly #decoded = new Map<number, CachedSpec>();
  readonly #encoders: { readonly [T in TableName]: (object: InputOf[T]) => Buffer } = {
    cluster: objectCodecs.cluster.encode,
    node: objectCodecs.node.encode,
    network: objectCodecs.network.encode,
    secret: objectCodecs.secret.encode,
    config: objectCodecs.config.encode,
    expiry: objectCodecs.expiry.encode,
    variables: objectCodecs.variables.encode,
    certificate: objectCodecs.certificate.encode,
    volume: objectCodecs.volume.encode,
    release: objectCodecs.release.encode,
    service: objectCodecs.service.encode,
    task: (task) => this.#encodeTask(task),
  };
  readonly #decoders: { readonly [T in TableName]: (bytes: Uint8Array) => ObjectOf[T] } = {
    cluster: objectCodecs.cluster.decode,
    node: objectCodecs.node.decode,
    network: objectCodecs.network.decode,
    secret: objectCodecs.secret.decode,
    config: objectCodecs.config.decode,
    expiry: objectCodecs.expiry.decode,
    variables: objectCodecs.variables.decode,
    certificate: objectCodecs.certificate.decode,
    volume: objectCodecs.volume.decode,
    release: objectCodecs.release.decode,
    service: objectCodecs.service.decode,
    task: (bytes) => this.#decodeTask(bytes),
  };

  encode<T extends TableName>(table: T, object: InputOf[T]): Buffer {
    return this.#encoders[table](object);
  }

  /** Writes the encoded object as a field of a message. */
  write<T extends TableName>(
    writer: FieldWriter,
    field: number,
    table: T,
    object: InputOf[T],
  ): void {
    if (isStoredTask(object)) {
      const start = writer.begin(field);
      this.#writeTask(writer, object);
      writer.end(start);
    } else {
      writer.bytes(field, this.encode(table, object));
    }
  }

  /** Throws for bytes that are not an object of the table. */
  decode<T extends TableName>(table: T, bytes: Uint8Array): ObjectOf[T] {
    return this.#decoders[table](bytes);
  }

  #encodeTask(task: TaskInput): Buffer {
    const { spec } = task;
    if (isStoredTask(task)) {
      this.#writeTask(this.#writer, task);
      return this.#writer.take();
    }
    // A spec that is not frozen may still change, so it is not cached.
    if (!spec || !Object.isFrozen(spec)) return objectCodecs.task.encode(task);
    const rest = objectCodecs.task.encode({ ...task, spec: null });
    return Buffer.concat([rest, ...bytesField(specField, this.#bytesOf(spec as TaskSpec))]);
  }

  #writeTask(writer: FieldWriter, task: Task): void {
    writeTask(writer, task, task.spec === null ? undefined : this.#bytesOf(task.spec));
  }

  #decodeTask(bytes: Uint8Array): Task {
    return readTask(new FieldReader(bytes), (start, end) =>
      this.#specOf(bytes.subarray(start, end)),
    );
  }

  #bytesOf(spec: TaskSpec): Buffer {
    const cached = this.#encoded.get(spec);
    if (cached !== undefined) return cached;
    const bytes = specCodec.encode(spec);
    if (bytes.length <= specBytesMax) cache(this.#encoded, spec, bytes);
    return bytes;
  }

  #specOf(bytes: Uint8Array): TaskSpec {
    if (bytes.length > specBytesMax) return deepFreeze(specCodec.decode(bytes));
    const key = crc32(bytes);
    const cached = this.#decoded.get(key);
    if (cached !== undefined && Buffer.compare(cached.bytes, bytes) === 0) return cached.spec;
    const spec = deepFreeze(specCodec.decode(bytes));
    this.#decoded.delete(key);
    cache(this.#decoded, key, { bytes: Uint8Array.from(bytes), spec }); // A copy, so that the whole entry can be freed.
    return spec;
  }
}

function cache<K, V>(entries: Map<K, V>, key: K, value: V): void {
  const [oldest] = entries.keys();
  if (entries.size >= specsMax && oldest !== undefined) entries.delete(oldest);
  entries.set(key, value);
}

/** Frozen objects come from a table, so all of their fields are present. Only tasks have the field `moving`. */
function isStoredTask(object: InputOf[TableName]): object is Task {
  return Object.isFrozen(object) && "moving" in object && object.moving !== undefined;
}
