import { valueDigest } from "../../api/syntax/variables/digest.ts";
import type { StackValuesJson } from "../../api/wire/variables.ts";
import { importedAt, removedNames } from "./stored-files.ts";

type Store = Pick<StackValuesJson, "Stored" | "Imports" | "Replaced">;

/**
 * Returns a test for whether the store has replaced a value of a variable, and still decides its references. Those see
 * only the files at `dotenvPaths`.
 */
export function replacedIn(
  store: Store,
  dotenvPaths: readonly string[],
): (name: string, value: string) => boolean {
  const digests = new Set(store.Replaced);
  const layers = ["", ...dotenvPaths].map((path) => importedAt(store, path)?.Values ?? {});
  const names = new Set([
    ...[store.Stored, ...layers].flatMap(Object.keys),
    ...removedNames(store),
  ]);
  return (name, value) => names.has(name) && digests.has(valueDigest(name, value));
}
