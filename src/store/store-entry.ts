import { ClusterError } from "../base/errors.ts";
import type { ClockReset } from "../gen/skep/ClockReset.ts";
import { messageCodec } from "../rpc/load-proto.ts";
import { objectField, tableOfField } from "./object-codecs.ts";
import type { ObjectOf, TableName } from "./objects.ts";
import { SharingCodec } from "./sharing-codec.ts";
import { bytesField, FieldReader, numberField } from "./wire.ts";

/** A change of one object. `expectedIndex` is the version that the change is based on; 0 for a new object. */
export type StoreChange = {
  [T in TableName]: {
    readonly kind: "create" | "update" | "remove";
    readonly table: T;
    readonly expectedIndex: number;
    /** For a removal, the object that was read. */
    readonly object: ObjectOf[T];
  };
}[TableName];

const kinds = ["create", "update", "remove"] as const; // in the order of StoreActionKind
/** Field numbers of `StoreEntry` and `StoreAction` (store.proto). */
const fields = {
  actions: 1,
  proposedAtMs: 2,
  trueAtMs: 3,
  clockReset: 4,
  kind: 1,
  expectedIndex: 2,
} as const;
const sameTimeMs = 1_000;
const resetCodec = messageCodec<ClockReset, ClockReset>("ClockReset");

/** Encodes changes as a `StoreEntry`, the data of a raft entry. */
export function encodeEntry(
  changes: readonly StoreChange[],
  proposedAtMs: number,
  codec: SharingCodec = new SharingCodec(),
  trueAtMs = proposedAtMs,
  clockReset?: ClockReset,
): Buffer {
  const parts = changes.flatMap((change) =>
    bytesField(fields.actions, encodeAction(change, codec)),
  );
  if (Math.abs(trueAtMs - proposedAtMs) > sameTimeMs)
    parts.push(numberField(fields.trueAtMs, Math.floor(trueAtMs)));
  if (clockReset) parts.push(...bytesField(fields.clockReset, resetCodec.encode(clockReset)));
  return Buffer.concat([...parts, numberField(fields.proposedAtMs, Math.floor(proposedAtMs))]);
}

/** Decodes a `StoreEntry`. Throws INTERNAL for other data. */
export function decodeEntry(
  data: Uint8Array,
  codec: SharingCodec = new SharingCodec(),
): {
  readonly changes: readonly StoreChange[];
  readonly proposedAtMs: number;
  readonly trueAtMs?: number;
  readonly clockReset?: ClockReset;
} {
  const changes: StoreChange[] = [];
  let proposedAtMs = 0;
  let trueAtMs = 0;
  let clockReset: ClockReset | undefined;
  try {
    const reader = new FieldReader(data);
    while (reader.next()) {
      if (reader.field === fields.actions) changes.push(decodeAction(reader.content(), codec));
      else if (reader.field === fields.proposedAtMs) proposedAtMs = reader.value;
      else if (reader.field === fields.trueAtMs) trueAtMs = reader.value;
      else if (reader.field === fields.clockReset) clockReset = resetCodec.decode(reader.content());
    }
  } catch (error) {
    throw new ClusterError("INTERNAL", "the log entry is not a store entry", { cause: error });
  }
  return {
    changes,
    proposedAtMs,
    ...(trueAtMs > 0 && { trueAtMs }),
    ...(clockReset && { clockReset }),
  };
}

function encodeAction(change: StoreChange, codec: SharingCodec): Buffer {
  const object = change.kind === "remove" ? { id: change.object.id } : change.object;
  return Buffer.concat([
    numberField(fields.kind, kinds.indexOf(change.kind)),
    numberField(fields.expectedIndex, change.expectedIndex),
    ...bytesField(objectField[change.table], codec.encode(change.table, object)),
  ]);
}

function decodeAction(data: Uint8Array, codec: SharingCodec): StoreChange {
  const reader = new FieldReader(data);
  let kind: StoreChange["kind"] | undefined = "create";
  let expectedIndex = 0;
  let change: { table: TableName; object: ObjectOf[TableName] } | undefined;
  while (reader.next()) {
    const table = tableOfField.get(reader.field);
    if (table !== undefined) change = { table, object: codec.decode(table, reader.content()) };
    else if (reader.field === fields.kind) kind = kinds[reader.value];
    else if (reader.field === fields.expectedIndex) expectedIndex = reader.value;
  }
  if (change === undefined || kind === undefined)
    throw new RangeError("an action without an object");
  // The same codec read both, so they belong together.
  return { kind, expectedIndex, ...change } as StoreChange;
}
