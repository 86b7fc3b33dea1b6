import { maskOf } from "./mask.ts";

/** The texts of a service or secret, with each environment entry as one text, before and after a change. */
export type ChangedTexts = readonly [before: readonly string[], after: readonly string[]];

/** The names of the stored `values` that an object has before its change, and not after it. */
export function lostValues(
  changes: readonly ChangedTexts[],
  values: readonly (readonly [string, string])[],
  hidden: readonly string[],
): string[] {
  const lost = values.filter(([name, value]) => {
    const mask = maskOf(hidden.includes(value) ? [value] : []);
    // Any value is recognized as an environment entry, and a hidden one also wherever the mask would redact it.
    const hasValue = (text: string) => text.endsWith(`${name}=${value}`) || mask(text) !== text;
    return changes.some(([before, after]) => before.some(hasValue) && !after.some(hasValue));
  });
  return [...new Set(lost.map(([name]) => name))];
}
