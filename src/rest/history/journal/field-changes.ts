import { flattenObject } from "../../../api/specs/flatten-spec.ts";
import { mayBePassword } from "../../../api/syntax/diff-values.ts";
import type { FieldChange } from "../../../platform/problems/model/entry.ts";

type FlatFields = ReadonlyMap<string, string>;

/** Lists the fields that differ. Values that may be passwords are omitted. */
export function fieldChanges(before: FlatFields, after: FlatFields): FieldChange[] {
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((field) => before.get(field) !== after.get(field))
    .map((field) =>
      mayBePassword(field) || /^CAConfig\.(Signing|External)/.test(field)
        ? [field]
        : [field, before.get(field) ?? "", after.get(field) ?? ""],
    );
}

/** Like `fieldChanges`, for the JSON spec of a node or of the swarm. */
export function objectChanges(before: object, after: object): FieldChange[] {
  return fieldChanges(flattenObject(before), flattenObject(after));
}
