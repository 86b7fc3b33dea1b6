interface ProtoType {
  readonly fields?: Readonly<Record<string, { readonly type: string }>>;
  readonly values?: Readonly<Record<string, number>>;
}

/** The names of the fields of each message, and of the values of each enum. */
export type StoredFields = Readonly<Record<string, readonly string[]>>;

/** All that the Raft log and the snapshots can contain. `schema` is the text of src/gen/schema.ts. */
export function storedFieldsOf(schema: string): StoredFields {
  const types: Record<string, ProtoType> = JSON.parse(schema).nested.skep.nested;
  const reachable = new Set(["StoreEntry", "StoreSnapshotChunk"]);
  for (const name of reachable) {
    for (const { type } of Object.values(types[name]?.fields ?? {}))
      if (type in types) reachable.add(type);
  }
  return Object.fromEntries(
    [...reachable]
      .sort((a, b) => a.localeCompare(b, "en"))
      .map((name) => [name, Object.keys({ ...types[name]?.fields, ...types[name]?.values })]),
  );
}
