import { flattenObject } from "../../../api/specs/flatten-spec.ts";
import { mayBePassword } from "../../../api/syntax/diff-values.ts";
import type { FieldChange } from "../../../platform/problems/model/entry.ts";

type FlatFields = ReadonlyMap<string, string>;

/** Lists the fields that differ. Values that may be passwords are omitted. */
export function fieldChanges(
  before: FlatFields,
  after: FlatFields,
  isSecret = mayBeSecret,
): FieldChange[] {
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((field) => before.get(field) !== after.get(field))
    .map((field) =>
      isSecret(field) ? [field] : [field, before.get(field) ?? "", after.get(field) ?? ""],
    );
}

/** Like `fieldChanges`, for the JSON spec of the swarm, a secret or a config. */
export function objectChanges(before: object, after: object): FieldChange[] {
  return fieldChanges(flattenObject(before), flattenObject(after));
}

/** Like `objectChanges`, with the values of labels, which every user may read from the node. */
export function nodeChanges(before: object, after: object): FieldChange[] {
  return fieldChanges(flattenObject(before), flattenObject(after), () => false);
}

function mayBeSecret(field: string): boolean {
  return mayBePassword(field) || /^CAConfig\.(Signing|External)/.test(field);
}
