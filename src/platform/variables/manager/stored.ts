import { isDeepStrictEqual } from "node:util";
import { checkVariables } from "../../../api/syntax/variables/limits.ts";
import { invalidArgument } from "../../../base/errors.ts";
import type { ChangeVariablesRequest } from "../../../gen/skep/ChangeVariablesRequest.ts";
import type { Imports } from "../../../gen/skep/Imports.ts";
import { toTimestamp } from "../../../model/time.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import { replacedAfter } from "./replaced-values.ts";

/** The maximum number of stacks with variables. */
const stacksMax = 1_000;

export function storedValues(view: StoreView, stack: string): Map<string, string> {
  return new Map(view.get("variables", stack)?.variables.map(({ name, value }) => [name, value]));
}

export function storedImports(view: StoreView, stack: string): Imports {
  return view.get("variables", stack)?.imports ?? { files: [], marks: {}, replaced: [] };
}

/** The names and values in the imported env files. A name may occur more than once. */
export function importedValues(imports: Imports | null | undefined): [string, string][] {
  return (imports?.files ?? []).flatMap(({ values }) => Object.entries(values));
}

/** Throws INVALID_ARGUMENT past a limit. */
export function admitChange(
  tx: Transaction,
  { stack, values, removed, imports }: ChangeVariablesRequest,
): void {
  if (Object.keys(values).length === 0 && isEmpty(imports)) return;
  const staying = [...storedValues(tx, stack)].filter(([name]) => !removed.includes(name));
  const imported = importedValues(imports ?? storedImports(tx, stack));
  checkVariables({ ...Object.fromEntries([...imported, ...staying]), ...values });
  if (tx.get("variables", stack) === undefined && tx.count("variables") >= stacksMax) {
    const message = `${stacksMax} stacks have variables, which is the limit; \`skep env unset --all -p STACK\` removes those of one`;
    throw invalidArgument(message);
  }
}

/** Writes a validated change. Unchanged variables and files keep their author. `shell` is that of its deploy. */
export function writeChange(
  tx: Transaction,
  { stack, values, removed, imports: newImports, user }: ChangeVariablesRequest,
  nowMs: number,
  shell: Readonly<Record<string, string>> = {},
): void {
  const stored = tx.get("variables", stack);
  const byName = new Map(stored?.variables.map((variable) => [variable.name, variable]));
  for (const name of removed) byName.delete(name);
  for (const [name, value] of Object.entries(values))
    if (byName.get(name)?.value !== value)
      byName.set(name, { name, value, user, at: toTimestamp(nowMs) });
  const variables = [...byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  const before = storedImports(tx, stack);
  const { files, marks } = newImports ?? before;
  const sources = newImports?.sources ?? before.sources;
  const written = {
    marks,
    files: files.map((file) => {
      const same = before.files.find(
        (old) => old.path === file.path && isDeepStrictEqual(old.values, file.values),
      );
      return { ...file, user: same?.user ?? user, at: same?.at ?? toTimestamp(nowMs) };
    }),
    ...(sources && { sources }),
    replaced: newImports?.replaced ?? [],
  };
  const replaced = replacedAfter(
    { variables: stored?.variables ?? [], imports: before },
    { variables, imports: written },
    shell,
  );
  const imports = { ...written, replaced };
  if (variables.length === 0 && isEmpty(imports) && !sources?.sources.length)
    removeVariables(tx, stack);
  else if (stored === undefined) tx.create("variables", { id: stack, variables, imports });
  else if (!isDeepStrictEqual([variables, imports], [stored.variables, before]))
    tx.update("variables", { ...stored, variables, imports });
}

/** For a stack that is removed: if it has no stored value, nothing remains for its sources to undo. */
export function removeUnusedSources(tx: Transaction, stack: string): void {
  if (storedValues(tx, stack).size === 0 && isEmpty(storedImports(tx, stack)))
    removeVariables(tx, stack);
}

function isEmpty(imports: Imports | null | undefined): boolean {
  return !imports || imports.files.length + Object.keys(imports.marks).length === 0;
}

export function removeVariables(tx: Transaction, stack: string): void {
  if (tx.get("variables", stack) !== undefined) tx.remove("variables", stack);
}
