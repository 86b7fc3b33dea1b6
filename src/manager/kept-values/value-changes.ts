import { valueDigest } from "../../api/syntax/variables/digest.ts";
import { parseDotenv } from "../../api/syntax/variables/dotenv.ts";
import { lastOfEach } from "../../base/lists.ts";
import type { ReleaseInputs } from "../../gen/skep/ReleaseInputs.ts";

/** The parts of a release's inputs from which its variables come. */
export type ValueSources = Pick<ReleaseInputs, "stored" | "imports" | "shell" | "files">;

export const noValues: ValueSources = { stored: {}, shell: {}, files: [] };

export interface ValueChange {
  readonly name: string;
  /** Undefined if the variable had no value, or if that is not recorded. */
  readonly earlier: string | undefined;
  /** Undefined if the variable was removed. */
  readonly value: string | undefined;
}

/** The variables that differ. A name occurs once for each value that it had, in an env file or in the shell. */
export function valueChanges(from: ValueSources, to: ValueSources): ValueChange[] {
  const paths = [from, to].flatMap(({ files, imports }) => [...files, ...(imports?.files ?? [])]);
  const changes = [...new Set(["", ...paths.map(({ path }) => path)])].flatMap((path) => {
    const [before, after] = [valuesAt(from, path), valuesAt(to, path)];
    return [...new Set([...before.keys(), ...after.keys()])]
      .map((name) => ({ name, earlier: before.get(name), value: after.get(name) }))
      .filter(({ earlier, value }) => earlier !== value);
  });
  // A single value overrides every file, so its removal is one only if no file takes its place.
  const remaining = new Map(allValuesOf(to));
  const isOverride = (name: string) => Object.hasOwn(from.stored, name);
  const real = changes.filter(
    ({ name, value }) => value !== undefined || !(isOverride(name) && remaining.has(name)),
  );
  const replaced = new Set(to.imports?.replaced);
  const referenced = referencedValuesOf(to);
  const ofShell = Object.entries(from.shell).flatMap(([name, earlier]) => {
    const isReplaced =
      real.some((change) => change.name === name) || replaced.has(valueDigest(name, earlier));
    const value = referenced.get(name);
    return isReplaced && value !== undefined && value !== earlier ? { name, earlier, value } : [];
  });
  return lastOfEach([...real, ...ofShell], (change) => JSON.stringify(change));
}

/** Every value that is in effect for some env file. */
export function allValuesOf(sources: ValueSources): [string, string][] {
  const paths = [...sources.files, ...(sources.imports?.files ?? [])].map(({ path }) => path);
  return [...new Set(["", ...paths])].flatMap((path) => [...valuesAt(sources, path)]);
}

// The stored values that a reference such as ${NAME} sees, and which can therefore take the place of the shell's.
function referencedValuesOf(sources: ValueSources): Map<string, string> {
  const paths = [...sources.files, ...(sources.imports?.files ?? [])]
    .filter(({ kind }) => kind.startsWith("dotenv"))
    .map(({ path }) => path);
  const stored = { ...sources, files: sources.files.filter(({ owner }) => owner !== "git") };
  return new Map(["", ...paths].flatMap((path) => [...valuesAt(stored, path)]));
}

// The values that a reader of this env file gets. The path "" has only those that override all files.
function valuesAt({ stored, imports, files }: ValueSources, path: string): Map<string, string> {
  const importedAt = (at: string) =>
    Object.entries(imports?.files.find((file) => file.path === at)?.values ?? {});
  const recorded = files
    .filter((file) => file.path === path && (file.kind === "env" || file.kind.startsWith("dotenv")))
    .flatMap(({ text }) => parseDotenv(text, () => undefined).assignments)
    .flatMap(({ name, value }) => (value === undefined ? [] : [[name, value] as const]));
  const inFiles = [...recorded, ...importedAt(path)].filter(
    ([name]) => imports?.marks[name] !== "removed",
  );
  return new Map([...inFiles, ...importedAt(""), ...Object.entries(stored)]);
}
