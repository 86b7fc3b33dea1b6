import { isDeepStrictEqual } from "node:util";
import { valueDigest } from "../../../api/syntax/variables/digest.ts";
import { isRedacted } from "../../../api/syntax/variables/redacted.ts";
import type { Imports } from "../../../gen/skep/Imports.ts";

/** Above this number, the values that were replaced first are forgotten. */
const replacedMax = 2_000;

export interface StoredState {
  readonly variables: readonly { readonly name: string; readonly value: string }[];
  readonly imports: Imports;
}

/**
 * The digests of the values that the store has replaced, after a change. They include what a shell has last sent for a
 * variable that changes. `shell` has the values that the change's own deploy runs with, which are current again.
 */
export function replacedAfter(
  before: StoredState,
  after: StoredState,
  shell: Readonly<Record<string, string>>,
): string[] {
  const [old, now] = [digestsInEffect(before), digestsInEffect(after)];
  // A value that ran before it was stored is no change.
  const former = new Set(after.imports.replaced);
  const earlierOf = (name: string) =>
    old.get(name) ?? new Set([...(now.get(name) ?? [])].filter((digest) => former.has(digest)));
  const shells = [before, after]
    .flatMap(({ imports }) => imports.sources?.sources ?? [])
    .filter(({ path }) => path === "")
    .map(({ digests }) => new Map(Object.entries(digests)));
  const replaced = [...new Set([...old.keys(), ...now.keys()])]
    .filter((name) => !isDeepStrictEqual(earlierOf(name), now.get(name)))
    .flatMap((name) => [
      ...(old.get(name) ?? []),
      // The release does not record a secret's value, so any shell's may be the one that it runs with.
      ...(isRedacted(shell[name]) ? [] : shells.flatMap((sent) => sent.get(name) ?? [])),
    ]);
  const current = new Set([
    ...[...now.values()].flatMap((digests) => [...digests]),
    ...Object.entries(shell).map(([name, value]) => valueDigest(name, value)),
  ]);
  return [...new Set([...before.imports.replaced, ...former, ...replaced])]
    .filter((digest) => !current.has(digest))
    .slice(-replacedMax);
}

// A single value overrides the file without a path, which overrides all others. A removal counts as a change.
function digestsInEffect({ variables, imports }: StoredState): Map<string, Set<string>> {
  const linesOf = (isPathless: boolean) =>
    imports.files
      .filter(({ path }) => (path === "") === isPathless)
      .flatMap(({ values }) => Object.entries(values));
  const layers = [
    linesOf(false),
    linesOf(true),
    variables.map(({ name, value }): [string, string] => [name, value]),
  ].flatMap((entries) => [...Map.groupBy(entries, ([name]) => name)]);
  return new Map([
    ...Object.entries(imports.marks)
      .filter(([, mark]) => mark === "removed")
      .map(([name]) => [name, new Set<string>()] as const),
    ...layers.map(
      ([name, entries]) =>
        [name, new Set(entries.map(([, value]) => valueDigest(name, value)))] as const,
    ),
  ]);
}
