import { isObject } from "../../base/json-field.ts";
import { isRow, type Row, type Table } from "./field.ts";

/** A field to which a request gives a value. */
export interface SetField {
  /** As in "HostConfig.Mounts[1].Target". */
  readonly path: string;
  readonly value: unknown;
  /** Undefined for a field that the table lacks. */
  readonly row: Row | undefined;
  /** Whether the value asks for nothing. Most clients send all fields that they know, with zeros and empty lists. */
  readonly isIdle: boolean;
}

/** A value that is nested deeper asks for something, whatever it holds. */
const depthMax = 8;

/** Pure: the fields that a JSON object sets. It skips values of a wrong type, which their readers refuse. */
export function* setFields(table: Table, json: unknown, prefix = ""): Iterable<SetField> {
  if (!isObject(json)) return;
  for (const [key, value] of Object.entries(json)) {
    if (value === null || value === undefined) continue;
    const name = table.namesByLowerCase.get(key.toLowerCase());
    const field = name === undefined ? undefined : table.fields[name];
    const path = `${prefix}${name ?? key}`;
    if (field !== undefined && !isRow(field)) {
      for (const [place, item] of itemsOf(field, value)) {
        yield* setFields(field, item, `${path}${place}.`);
      }
      continue;
    }
    const isRepeated = field?.repeats !== undefined && !isEmpty(json[field.repeats]);
    yield { path, value, row: field, isIdle: isRepeated || (!field?.evenEmpty && isEmpty(value)) };
  }
}

function itemsOf({ holder }: Table, value: unknown): [place: string, item: unknown][] {
  if (holder === "object") return [["", value]];
  if (holder === "list") return Array.isArray(value) ? value.map((one, i) => [`[${i}]`, one]) : [];
  return isObject(value) ? Object.entries(value).map(([key, one]) => [`.${key}`, one]) : [];
}

function isEmpty(value: unknown, depth = 0): boolean {
  if (typeof value !== "object" || value === null) return !value;
  return depth < depthMax && Object.values(value).every((part) => isEmpty(part, depth + 1));
}
