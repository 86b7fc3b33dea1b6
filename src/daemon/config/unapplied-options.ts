import { type DaemonOption, daemonOptions } from "../../api/fields/daemon-options.ts";
import { noteSuffix, treatmentOf } from "../../api/fields/field.ts";
import { invalidArgument } from "../../base/errors.ts";
import { badOption } from "./option-checks.ts";
import { isEnabled, listOf, type RawValue } from "./option-values.ts";

/** Something in the configuration that is not in force. */
export interface Unapplied {
  readonly text: string;
  /** Whether the host may be less safe than its administrator believes. */
  readonly protects: boolean;
}

/** Pure: the options among `values` that have no effect. Throws INVALID_ARGUMENT for one that is refused. */
export function unappliedOptions(values: ReadonlyMap<string, RawValue>): Unapplied[] {
  return daemonOptions.flatMap((option) => {
    const { name, row, protects = false } = option;
    if (!values.has(name)) return [];
    if (row.treatment === "applied") return wrongShape(option, values.get(name));
    const hasEffect = (item: unknown) => treatmentOf(row, item) === "applied";
    if (
      itemsOf(option, values)
        .filter((item) => item || row.evenEmpty)
        .every(hasEffect)
    )
      return [];
    if (row.treatment === "refused") {
      throw invalidArgument(`option --${name} is not supported${noteSuffix(row)}`);
    }
    const shown = option.isKeyOnly ? `"${name}"` : `--${name}`;
    return {
      text: `option ${shown} of dockerd has no effect in skepd${noteSuffix(row)}`,
      protects,
    };
  });
}

// These values are checked too, because a wrong one is probably a typing error in another option.
function itemsOf(
  { name, kind }: DaemonOption,
  values: ReadonlyMap<string, RawValue>,
): readonly unknown[] {
  const value = values.get(name);
  if (kind === "bool") return [isEnabled(values, name)];
  if (kind !== "int") return value === true ? [value] : listOf(values, name);
  if (!/^-?\d+$/.test(String(value))) throw badOption(name, String(value), "a whole number");
  return [Number(value)];
}

// Only daemon.json can give such values.
function wrongShape(
  { name, kind, key = name }: DaemonOption,
  value: RawValue | undefined,
): Unapplied[] {
  if (kind === "bool" || typeof value === "string" || (kind === "list" && Array.isArray(value)))
    return [];
  const shape = { list: "a list", int: "a number", string: "one string" }[kind];
  return [{ text: `option "${key}" is ignored: it must be ${shape}`, protects: true }];
}
