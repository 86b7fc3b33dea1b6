import { flattenObject } from "../../../api/specs/flatten-spec.ts";
import { mayBePassword } from "../../../api/syntax/diff-values.ts";
import type { FieldChange } from "../../../model/journal/entry.ts";

type Flat = ReadonlyMap<string, string>;

/** Pure: the fields that differ, without values that may be passwords. */
export function fieldChanges(old: Flat, fresh: Flat): FieldChange[] {
  return [...new Set([...old.keys(), ...fresh.keys()])]
    .filter((field) => old.get(field) !== fresh.get(field))
    .map((field) =>
      mayBePassword(field) || /^CAConfig\.(Signing|External)/.test(field)
        ? [field]
        : [field, old.get(field) ?? "", fresh.get(field) ?? ""],
    );
}

/** Pure: the same for the JSON of a node's or the swarm's spec. */
export function objectChanges(before: object, after: object): FieldChange[] {
  return fieldChanges(flattenObject(before), flattenObject(after));
}
