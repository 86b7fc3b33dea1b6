import { parseDotenv } from "../../api/syntax/variables/dotenv.ts";
import type { ImportedFile } from "../../gen/skep/ImportedFile.ts";
import type { Imports } from "../../gen/skep/Imports.ts";
import type { InputFile } from "../../gen/skep/InputFile.ts";
import type { ReleaseInputs } from "../../gen/skep/ReleaseInputs.ts";
import { hasSucceeded, releasesOf } from "../../model/releases.ts";
import type { StoreView } from "../../store/store-view.ts";
import { allValuesOf, type ValueChange, type ValueSources, valueChanges } from "./value-changes.ts";

export type ValuesView = Pick<StoreView, "get" | "all" | "byName">;

/** A stack's variables as they are now. Its `files` are the private env files that the current release has recorded. */
export function todaysValues(view: ValuesView, stack: string): ValueSources {
  const { variables = [], imports } = view.get("variables", stack) ?? {};
  const files = releasesOf(view, stack).find(hasSucceeded)?.origin?.inputs?.files ?? [];
  return {
    stored: Object.fromEntries(variables.map(({ name, value }) => [name, value])),
    imports: imports ?? null,
    shell: {},
    files: files.filter(isPrivate),
  };
}

/** The variables that have another value `today`, or none, in the project that `earlier` has recorded. */
export function changesSince(earlier: ValueSources, today: ValueSources): ValueChange[] {
  return valueChanges(earlier, { ...today, files: withTodaysCopies(earlier.files, today.files) });
}

/**
 * Adds to `today` the variables that were removed since `earlier`, each as in the newest successful release that had it.
 * The earlier value may have been replaced because it had leaked.
 */
export function withRemovedValues(
  view: ValuesView,
  stack: string,
  earlier: ValueSources,
  today: ValueSources,
): { readonly sources: ValueSources; readonly removed: readonly string[] } {
  const namesIn = (sources: ValueSources) =>
    new Set(
      allValuesOf({ ...sources, files: sources.files.filter(isPrivate) }).map(([name]) => name),
    );
  const present = namesIn(today);
  const removed = changesSince(earlier, today).flatMap(({ name, value }) =>
    value === undefined && !present.has(name) ? name : [],
  );
  let [sources, missing] = [today, removed];
  for (const { origin } of releasesOf(view, stack).filter(hasSucceeded)) {
    if (!origin?.inputs || missing.length === 0) continue;
    const had = namesIn(origin.inputs);
    sources = withValuesOf(
      sources,
      origin.inputs,
      missing.filter((name) => had.has(name)),
    );
    missing = missing.filter((name) => !had.has(name));
  }
  return { sources, removed };
}

/** The inputs that a rollback records: the earlier files, with today's values and those that were removed since. */
export function keptInputs(inputs: ReleaseInputs, today: ValueSources): ReleaseInputs {
  const groups = inputs.earlier?.groups.map((group) => keptGroup(group, today));
  const kept = keptGroup(inputs, today);
  return {
    ...kept,
    publicNames: inputs.publicNames.filter((name) => kept.stored[name] === inputs.stored[name]),
    ...(groups && { earlier: { groups } }),
  };
}

/** The stored variables of `base`, except that the named ones are as in `other`. */
export function withValuesOf(
  base: ValueSources,
  other: ValueSources,
  names: readonly string[],
): ValueSources {
  if (names.length === 0) return base;
  const isNamed = (name: string) => names.includes(name);
  const { files, marks } = withEarlierLines(base.imports, other.imports, isNamed);
  return {
    ...base,
    stored: { ...pick(base.stored, (name) => !isNamed(name)), ...pick(other.stored, isNamed) },
    imports: {
      files,
      marks: { ...marks, ...pick(other.imports?.marks ?? {}, isNamed) },
      replaced: base.imports?.replaced ?? [],
    },
  };
}

function keptGroup<T extends ValueSources>(earlier: T, today: ValueSources): T {
  const changes = changesSince(earlier, today);
  const removed = changes.flatMap(({ name, value }) => (value === undefined ? name : []));
  const isRemoved = (name: string) => removed.includes(name);
  const isReplaced = (name: string) =>
    changes.some(
      (change) =>
        change.name === name &&
        change.earlier === earlier.shell[name] &&
        change.value !== undefined,
    );
  return {
    ...earlier,
    stored: { ...pick(earlier.stored, isRemoved), ...today.stored },
    imports: withEarlierLines(today.imports, earlier.imports, isRemoved),
    shell: pick(earlier.shell, (name) => !isReplaced(name)),
    files: withTodaysCopies(earlier.files, today.files),
  };
}

function withEarlierLines(
  today: Imports | null | undefined,
  earlier: Imports | null | undefined,
  isWanted: (name: string) => boolean,
): Imports {
  const files = new Map<string, ImportedFile>(today?.files.map((file) => [file.path, file]));
  for (const file of earlier?.files ?? []) {
    const values = pick(file.values, isWanted);
    if (Object.keys(values).length === 0) continue;
    const current = files.get(file.path);
    files.set(file.path, {
      ...(current ?? file),
      text: mergedText(file.text, current?.text ?? "", isWanted),
      values: { ...current?.values, ...values },
    });
  }
  const marks = pick(today?.marks ?? {}, (name) => !isWanted(name));
  return { files: [...files.values()], marks, replaced: [] };
}

function withTodaysCopies(earlier: readonly InputFile[], today: readonly InputFile[]): InputFile[] {
  return earlier.map((file) => {
    const copy = today.find(({ kind, path }) => kind === file.kind && path === file.path);
    if (!copy || !isPrivate(file) || copy.text === file.text) return file;
    const lines = linesOf(copy.text);
    return { ...copy, text: mergedText(file.text, copy.text, (name) => !lines.has(name)) };
  });
}

// Today's lines and the wanted earlier ones. A reference sees only the lines above it, so the earlier order stays.
function mergedText(earlier: string, today: string, isWanted: (name: string) => boolean): string {
  const current = [...linesOf(today)].filter(([name]) => !isWanted(name));
  const names = new Set(current.map(([name]) => name));
  const ordered = [...linesOf(earlier)].filter(([name]) => isWanted(name) || names.has(name));
  return [...new Map([...ordered, ...current]).values()].map((line) => `${line}\n`).join("");
}

function linesOf(text: string): Map<string, string> {
  const { assignments, sourceTexts } = parseDotenv(text, () => undefined);
  return new Map(assignments.map(({ name }, index) => [name, sourceTexts[index] ?? ""]));
}

function isPrivate({ kind, owner }: InputFile): boolean {
  return (kind === "env" || kind.startsWith("dotenv")) && owner !== "git";
}

function pick(values: Record<string, string>, isWanted: (name: string) => boolean) {
  return Object.fromEntries(Object.entries(values).filter(([name]) => isWanted(name)));
}
