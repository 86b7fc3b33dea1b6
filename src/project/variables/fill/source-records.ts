import { isDeepStrictEqual } from "node:util";
import { valueDigest } from "../../../api/syntax/variables/digest.ts";
import { sourcesLengthMax } from "../../../api/syntax/variables/limits.ts";
import type { SourceJson, StackValuesJson } from "../../../api/wire/variables.ts";
import { isCiCheckout, isSameCheckout } from "../../checkout/checkout.ts";

/** The stored variables, with what the cluster remembers about their past. */
export type Store = Pick<StackValuesJson, "Stored" | "Imports" | "Sources" | "Replaced" | "Former">;

/** The path of the source that is a checkout's shell. */
export const shellPath = "";

/** The digests that a source had at its last deploy, by variable. Empty if the stack has not had it. */
export function digestsOf({ Sources = [] }: Store, checkout: string, path: string) {
  const source = Sources.find((candidate) => isSource(candidate, checkout, path));
  return new Map(Object.entries(source?.Digests ?? {}));
}

/** Records a source. Above the limit, the sources that have not changed for longest become new to the stack again. */
export function withSource(
  store: Store,
  { Checkout, Path }: Omit<SourceJson, "Digests">,
  digests: ReadonlyMap<string, string>,
): Store {
  if (isDeepStrictEqual(digests, digestsOf(store, Checkout, Path))) return store;
  const Sources = (store.Sources ?? []).filter((source) => !isSource(source, Checkout, Path));
  if (digests.size > 0) Sources.push({ Checkout, Path, Digests: Object.fromEntries(digests) });
  while (JSON.stringify(Sources).length > sourcesLengthMax) Sources.shift();
  return { ...store, Sources };
}

/** Records a deploy's shell variables. The jobs of CI count as one checkout, so one that lacks a variable says nothing. */
export function withShellSource(
  store: Store,
  Checkout: string,
  shell: Iterable<readonly [string, string]>,
): Store {
  const digests = isCiCheckout(Checkout) ? digestsOf(store, Checkout, shellPath) : new Map();
  for (const [name, value] of shell) digests.set(name, valueDigest(name, value));
  return withSource(store, { Checkout, Path: shellPath }, digests);
}

/** Whether some checkout's shell had this value at its last deploy. */
export function wasInShell({ Sources = [] }: Store, name: string, value: string): boolean {
  const digest = valueDigest(name, value);
  return Sources.some(({ Path, Digests }) => Path === shellPath && Digests[name] === digest);
}

function isSource({ Checkout, Path }: SourceJson, checkout: string, path: string): boolean {
  return Path === path && isSameCheckout(Checkout, checkout);
}
