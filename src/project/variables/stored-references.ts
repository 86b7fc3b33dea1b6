import { maskOf } from "../../api/syntax/variables/mask.ts";
import type { StackValuesJson } from "../../api/wire/variables.ts";
import { escapeDollars } from "../export/export-stack.ts";
import { importedAt, overridesOf } from "./stored-files.ts";

/**
 * Returns the function that writes a string of a generated compose file without a stored value in it. A value becomes a
 * reference to its variable if the file can refer to that, and is masked otherwise.
 */
export function withStoredReferences(
  stack: string,
  values: Pick<StackValuesJson, "Stored" | "Imports" | "Hidden">,
): (text: string) => string {
  const mask = maskOf(values.Hidden);
  // Longest first, because one value may contain another.
  const variables = Object.entries({
    ...importedAt(values, ".env")?.Values,
    ...overridesOf(values, stack),
  })
    .filter(([name, value]) => /^[a-z_]\w*$/i.test(name) && mask(value) !== value)
    .sort(([, a], [, b]) => b.length - a.length);
  const write = (text: string): string => {
    if (mask(text) === text) return escapeDollars(text);
    const [name, value] = variables.find(([, candidate]) => text.includes(candidate)) ?? [];
    if (value === undefined) return escapeDollars(mask(text));
    return text.split(value).map(write).join(`\${${name}}`);
  };
  return write;
}
