import { setImmediate } from "node:timers/promises";
import { ClusterError } from "../base/errors.ts";
import type {
  StoreSnapshotChunk,
  StoreSnapshotChunkInput,
} from "../gen/skep/StoreSnapshotChunk.ts";
import { unsupportedFeaturesReason } from "../model/features/features.ts";
import { messageCodec } from "../rpc/load-proto.ts";
import { objectField, tableOfField } from "./object-codecs.ts";
import type { ObjectOf, TableName } from "./objects.ts";
import type { SharingCodec } from "./sharing-codec.ts";
import { FieldReader, FieldWriter } from "./wire.ts";

// Format: a sequence of frames, each a 4-byte length and a StoreSnapshotChunk. The first frame contains version,
// index and the features in use, and an empty frame is the end. Frames may cross the borders of the chunks that transport them.

// Formats 1 and 2 have the same content. A stored header may end with a cluster whose field `tunnel_keys` has an invalid
// wire type, which decodes only as long as the schema has that field.
const formatVersionMax = 2;
const headBytes = 4;
const frameBytes = 32 * 1024;
/**
 * Objects to encode or decode before other work may run. They take half a millisecond, or a few before V8 has compiled
 * the code.
 */
const sliceObjects = 32;
const chunkBytesMax = 1024 * 1024;
const frameBytesMax = 64 * 1024 * 1024;

const header = messageCodec<StoreSnapshotChunkInput, StoreSnapshotChunk>("StoreSnapshotChunk");

/** Encodes the objects in chunks of at most 1 MiB, and yields to other work after every 32 objects. */
export async function* writeSnapshot(
  index: number,
  content: readonly { readonly table: TableName; readonly objects: readonly object[] }[],
  codec: SharingCodec,
  features: readonly string[] = [],
): AsyncGenerator<Uint8Array, void, void> {
  const writer = new FieldWriter();
  yield frame(header.encode({ formatVersion: 1, appliedIndex: index, features: [...features] }));
  let encodedObjects = 0;
  for (const { table, objects } of content) {
    for (const object of objects) {
      encodedObjects += 1;
      if (encodedObjects % sliceObjects === 0) await setImmediate();
      codec.write(writer, objectField[table], table, object);
      if (writer.length >= frameBytes) yield* sliced(withLength(writer.take(headBytes)));
    }
  }
  if (writer.length > 0) yield* sliced(withLength(writer.take(headBytes)));
  yield frame(Buffer.alloc(0));
}

type Put = <T extends TableName>(table: T, object: ObjectOf[T]) => void;

/**
 * Reads a snapshot and passes its objects to `put`. Resolves with the snapshot's index. Throws DATA_LOSS when it is
 * truncated, damaged or has another format.
 */
export async function readSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  put: Put,
  codec: SharingCodec,
): Promise<number> {
  const reader = new SnapshotReader(put, codec);
  for await (const chunk of chunks) {
    await reader.take(chunk);
    if (reader.isComplete) break;
  }
  return reader.end();
}

/** Reads a snapshot while its data arrives. Throws the errors of `readSnapshot`. */
export class SnapshotReader {
  readonly #put: Put;
  readonly #codec: SharingCodec;
  #rest: Buffer = Buffer.alloc(0);
  #index: number | undefined;
  #isComplete = false;

  constructor(put: Put, codec: SharingCodec) {
    this.#put = put;
    this.#codec = codec;
  }

  /** The snapshot's index; undefined until the header was read. */
  get index(): number | undefined {
    return this.#index;
  }

  /** Whether the end was read. Data after it is ignored. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** Reads more data and passes complete objects to `put`. Yields to other work after every 32 objects. */
  async take(chunk: Uint8Array): Promise<void> {
    this.#rest = this.#rest.length === 0 ? Buffer.from(chunk) : Buffer.concat([this.#rest, chunk]);
    for (let body = this.#nextFrame(); body !== undefined; body = this.#nextFrame()) {
      if (this.#index === undefined) {
        this.#index = indexOf(body);
        continue;
      }
      for (const _ of readObjects(body, this.#put, this.#codec)) await setImmediate();
    }
  }

  /** Must be called after all data was read. Returns the snapshot's index. */
  end(): number {
    if (!this.#isComplete) throw damaged("it is truncated");
    if (this.#index === undefined) throw damaged("it has no header");
    return this.#index;
  }

  #nextFrame(): Buffer | undefined {
    if (this.#isComplete || this.#rest.length < headBytes) return undefined;
    const length = this.#rest.readUInt32BE(0);
    if (length === 0) {
      this.#isComplete = true;
      this.#rest = Buffer.alloc(0);
      return undefined;
    }
    if (length > frameBytesMax) throw damaged(`a frame of ${length} bytes is too long`);
    if (this.#rest.length < headBytes + length) return undefined;
    const body = this.#rest.subarray(headBytes, headBytes + length);
    this.#rest = this.#rest.subarray(headBytes + length);
    return body;
  }
}

function indexOf(body: Uint8Array): number {
  try {
    const { formatVersion: found, appliedIndex, features } = header.decode(body);
    if (found < 1 || found > formatVersionMax) {
      throw damaged(
        `it has format ${found}, but this version of skep needs format 1 or ${formatVersionMax}`,
      );
    }
    const refusal = unsupportedFeaturesReason(features);
    if (refusal !== undefined) throw damaged(`it ${refusal}`);
    return appliedIndex;
  } catch (error) {
    throw error instanceof ClusterError ? error : unreadable(error);
  }
}

/** Yields after every 32 objects, and at the end. */
function* readObjects(body: Uint8Array, put: Put, codec: SharingCodec): Generator<void> {
  const reader = new FieldReader(body);
  let read = 0;
  try {
    while (reader.next()) {
      const table = tableOfField.get(reader.field);
      if (table === undefined) continue;
      put(table, codec.decode(table, reader.content()));
      read += 1;
      if (read % sliceObjects === 0) yield;
    }
    yield;
  } catch (error) {
    throw unreadable(error);
  }
}

function frame(body: Uint8Array): Buffer {
  return withLength(Buffer.concat([Buffer.alloc(headBytes), body]));
}

/** Writes the length into the header of a frame. */
function withLength(bytes: Buffer): Buffer {
  bytes.writeUInt32BE(bytes.length - headBytes);
  return bytes;
}

function* sliced(bytes: Buffer): Generator<Uint8Array, void, void> {
  for (let start = 0; start < bytes.length; start += chunkBytesMax) {
    yield bytes.subarray(start, start + chunkBytesMax);
  }
}

function unreadable(cause: unknown): ClusterError {
  return damaged("a frame cannot be read", cause);
}

function damaged(why: string, cause?: unknown): ClusterError {
  return new ClusterError("DATA_LOSS", `the snapshot cannot be used: ${why}`, { cause });
}
