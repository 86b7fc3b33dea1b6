import { schema } from "../gen/schema.ts";
import type { Timestamp } from "../gen/skep/Timestamp.ts";
import { timestampMs, toTimestamp } from "../model/time.ts";
import { objectField } from "./object-codecs.ts";
import type { ObjectOf, TableName } from "./objects.ts";
import { type TimeKind, timeFields } from "./time-fields.ts";

type Schema = Record<string, { readonly fields?: Record<string, Field> }>;

interface Field {
  readonly id: number;
  readonly type: string;
  /** Set for a map. */
  readonly keyType?: string;
}

/**
 * Returns a function that applies `map` to each time in a stored object, except the fixed ones. The function returns a
 * copy that shares all unchanged parts, or the object itself if nothing changes.
 */
export function timeMapper(map: (ms: number, kind: TimeKind) => number) {
  const types: Schema = JSON.parse(schema).nested.skep.nested;
  const fieldsOf = fieldsWithTimes(types);
  const tableFields = Object.values(types["StoreAction"]?.fields ?? {});

  const mapTime = (value: number | Timestamp, kind: TimeKind) => {
    if (typeof value === "number") return map(value, kind);
    const ms = map(timestampMs(value), kind);
    return ms === timestampMs(value) ? value : toTimestamp(ms);
  };
  const mapMessage = (type: string, message: object): object => {
    let result = message;
    for (const [name, field] of fieldsOf.get(type) ?? []) {
      const value: unknown = Reflect.get(message, name);
      if (!value) continue;
      const kind = timeFields[`${type}.${name}`];
      const mapItem = (item: never) => (kind ? mapTime(item, kind) : mapMessage(field.type, item));
      const isCollection = Array.isArray(value) || field.keyType !== undefined;
      const next = isCollection ? mapItems(value, mapItem) : mapItem(value as never);
      if (next !== value) result = { ...result, [name]: next };
    }
    return result;
  };
  return <T extends TableName>(table: T, object: ObjectOf[T]): ObjectOf[T] => {
    const type = tableFields.find(({ id }) => id === objectField[table])?.type ?? "";
    return mapMessage(type, object) as ObjectOf[T];
  };
}

/** For each message, the fields that lead to a time. Specs have none, so most of a task is not searched. */
function fieldsWithTimes(types: Schema): Map<string, [string, Field][]> {
  const found = new Map<string, [string, Field][]>();
  for (let isGrowing = true; isGrowing;) {
    isGrowing = false;
    for (const [type, { fields = {} }] of Object.entries(types)) {
      const withTimes = Object.entries(fields).filter(
        ([name, field]) =>
          found.has(field.type) || (timeFields[`${type}.${name}`] ?? "fixed") !== "fixed",
      );
      if (withTimes.length === (found.get(type)?.length ?? 0)) continue;
      found.set(type, withTimes);
      isGrowing = true;
    }
  }
  return found;
}

/** Maps the items of a list or the values of a map. Returns the same collection if none changes. */
function mapItems(items: object, map: (item: never) => unknown): object {
  const entries = Object.entries(items).map(([key, item]) => [key, map(item as never)] as const);
  if (entries.every(([key, item]) => item === Reflect.get(items, key))) return items;
  return Array.isArray(items) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
}
