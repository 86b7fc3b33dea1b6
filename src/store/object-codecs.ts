import { type MessageCodec, messageCodec } from "../rpc/load-proto.ts";
import { type InputOf, type ObjectOf, type TableName, tableNames } from "./objects.ts";

/** Encoder and decoder of each table's objects. */
export const objectCodecs: { readonly [T in TableName]: MessageCodec<InputOf[T], ObjectOf[T]> } = {
  cluster: messageCodec("Cluster"),
  node: messageCodec("Node"),
  service: messageCodec("Service"),
  task: messageCodec("Task"),
  network: messageCodec("Network"),
  secret: messageCodec("Secret"),
  config: messageCodec("Config"),
  variables: messageCodec("StackVariables"),
  certificate: messageCodec("SiteCertificate"),
  expiry: messageCodec("StackExpiry"),
  volume: messageCodec("Volume"),
  release: messageCodec("Release"),
};

/**
 * The field number of each table in `StoreAction` and `StoreSnapshotChunk` (store.proto). Both use the same numbers.
 */
export const objectField: Readonly<Record<TableName, number>> = {
  cluster: 3,
  node: 4,
  service: 5,
  task: 6,
  network: 7,
  secret: 8,
  variables: 12,
  config: 9,
  volume: 10,
  expiry: 13,
  certificate: 14,
  release: 15,
};

/** The table of each field of `objectField`. */
export const tableOfField: ReadonlyMap<number, TableName> = new Map(
  tableNames.map((table) => [objectField[table], table]),
);

/** Fills the missing fields of an object with their defaults. */
export function completeObject<T extends TableName>(table: T, input: InputOf[T]): ObjectOf[T] {
  const codec: MessageCodec<InputOf[T], ObjectOf[T]> = objectCodecs[table];
  const spec = table === "task" && "spec" in input ? input.spec : undefined;
  if (!spec || !Object.isFrozen(spec)) return codec.decode(codec.encode(input));
  // A frozen spec comes from the store and is complete. It is most of a task, and caches know it by its identity.
  return Object.assign(codec.decode(codec.encode({ ...input, spec: null })), { spec });
}
