/**
 * What the build extracts from proto/ into src/gen/schema.ts. Names lack the package `skep`. Each entry is a function,
 * so that only those in use take memory.
 */
export interface Schema {
  readonly messages: Readonly<Record<string, () => MessageSchema>>;
  /** The number of each name; the first is the default. */
  readonly enums: Readonly<Record<string, () => Readonly<Record<string, number>>>>;
  readonly services: Readonly<Record<string, () => readonly MethodSchema[]>>;
}

export interface MessageSchema {
  /** Makes a message with the default of each field that is in no `oneof`. */
  readonly blank: () => Record<string, unknown>;
  /** Sorted by number. */
  readonly fields: readonly FieldSchema[];
}

/** `type` names a scalar type, an enumeration or a message. The keys of maps are strings. */
export type FieldSchema = readonly [
  number: number,
  name: string,
  type: string,
  rule: "single" | "repeated" | "map",
  oneof?: string,
];

export type MethodSchema = readonly [
  name: string,
  request: string,
  isRequestStream: boolean,
  response: string,
  isResponseStream: boolean,
];
