import { relative, resolve } from "node:path";
import { parseDotenv } from "../../api/syntax/variables/dotenv.ts";
import { isClientSetting, variableProblem } from "../../api/syntax/variables/limits.ts";
import {
  type ImportedFileJson,
  noImports,
  type StoredJson,
  type ValuesJson,
} from "../../api/wire/variables.ts";
import type { ComposeSource } from "../load/load.ts";
import { valuesIn, withPlaceholders } from "./env-texts.ts";
import { layeredText } from "./layered-text.ts";

export function importedFile(Kind: string, Path: string, Text: string): ImportedFileJson {
  const values = [...valuesIn(Text)].filter(([name, value]) => !variableProblem(name, value));
  return { Kind, Path, Text, Values: Object.fromEntries(values) };
}

/** The stored file for `path`. The path "" holds values that belong to no project file. */
export function importedAt({ Imports }: StoredJson, path: string): ImportedFileJson | undefined {
  return Imports?.Files.find(({ Path }) => Path === path);
}

/** All name-value pairs, from imported files and single values (`Stored`). A name may occur more than once. */
export function storedEntries({ Stored, Imports }: StoredJson): [string, string][] {
  return [...(Imports?.Files ?? []).map(({ Values }) => Values), Stored].flatMap(Object.entries);
}

export function storedNames(stored: StoredJson): string[] {
  return [...new Set(storedEntries(stored).map(([name]) => name))];
}

/** The variables that `skep env unset` suppresses in all env files. */
export function removedNames({ Imports }: StoredJson): string[] {
  return Object.entries(Imports?.Marks ?? {}).flatMap(([name, mark]) =>
    mark === "removed" ? name : [],
  );
}

export function markOf({ Imports = noImports }: StoredJson, name: string): string | undefined {
  return Object.hasOwn(Imports.Marks, name) ? Imports.Marks[name] : undefined;
}

/** Whether a deploy has stored the variable, and not `skep env`, which refuses some names that a file may have. */
export function isDeployed(stored: StoredJson, name: string): boolean {
  return markOf(stored, name) === "deployed" || variableProblem(name, "") !== undefined;
}

/** The stored values that override all env files. Imported values can refer to `stack` as $COMPOSE_PROJECT_NAME. */
export function overridesOf(stored: StoredJson, stack = ""): ValuesJson {
  const singleValues = new Map(Object.entries({ ...stored.Stored, COMPOSE_PROJECT_NAME: stack }));
  const lookUp = (name: string) => singleValues.get(name);
  const { assignments } = parseDotenv(importedAt(stored, "")?.Text ?? "", lookUp, lookUp);
  const imported = assignments.flatMap(({ name, value }) =>
    value === undefined || isClientSetting(name) ? [] : [[name, value]],
  );
  return { ...Object.fromEntries(imported), ...stored.Stored };
}

/** The effective text of an env file: its `text` in the checkout or release, with imports and removals applied. */
export function storedText(
  stored: StoredJson,
  path: string,
  text: string | undefined,
): string | undefined {
  const imported = path === "" ? undefined : importedAt(stored, path);
  const layered = imported ? layeredText(text ?? "", imported.Text) : text;
  return layered && withPlaceholders(layered, removedNames(stored));
}

/** Applies `storedText` to the interpolation env files, and adds any imported ones that `sources` omits. */
export function storedDotenvs(
  stored: StoredJson,
  folder: string,
  sources: readonly ComposeSource[],
): ComposeSource[] {
  const files = [...sources];
  for (const { Kind, Path } of stored.Imports?.Files ?? []) {
    const file = resolve(folder, Path);
    if (Kind !== "dotenv" || sources.some((source) => source.file === file)) continue;
    // Later files override earlier ones, and `.env` has the lowest precedence.
    if (Path === ".env") files.unshift({ file, text: "" });
    else files.push({ file, text: "" });
  }
  return files.map((file) => ({
    ...file,
    text: storedText(stored, relative(folder, file.file), file.text) ?? "",
  }));
}

/** The stored values that must be masked, because they appear in none of the public `texts`. */
export function secretValues(stored: StoredJson, texts: readonly string[]): string[] {
  return storedEntries(stored).flatMap(([, value]) =>
    texts.some((text) => text.includes(value)) ? [] : value,
  );
}
