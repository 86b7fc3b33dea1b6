import { parseDotenv } from "../../api/syntax/variables/dotenv.ts";
import type { InputFileJson } from "../../api/wire/variables.ts";

const unsetComment = " # removed by skep env unset";

/** See `InputFileJson` for the kinds. */
export function isEnvFile(file: InputFileJson): boolean {
  return isDotenvFile(file) || file.Kind === "env";
}

/** Whether the file interpolates the compose files, as `.env` and `--env-file`s do. */
export function isDotenvFile({ Kind }: Pick<InputFileJson, "Kind">): boolean {
  return Kind.startsWith("dotenv");
}

/** The recorded env files (`.env` or `--env-file`) that were used to interpolate the compose files, in order. */
export function dotenvsOf(files: readonly InputFileJson[]): InputFileJson[] {
  const parts = files.filter(({ Kind }) => Kind === "dotenv-part");
  return parts.length > 0 ? parts : files.filter(({ Kind }) => Kind === "dotenv");
}

/** Parses an env file in isolation, without outside variables. */
export function valuesIn(text: string): Map<string, string> {
  const { assignments } = parseDotenv(text, () => undefined);
  return new Map(
    assignments.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]])),
  );
}

/**
 * Like `valuesIn`, but a value that may have references stays as written, so that it changes only with its own line. A
 * name without a value gets a text that no value can be.
 */
export function writtenValuesIn(text: string): Map<string, string> {
  const { assignments, sourceTexts } = parseDotenv(text, () => undefined);
  return new Map(
    assignments.flatMap(({ name, value = "\0" }, index): [string, string][] => {
      const line = sourceTexts[index] ?? "";
      if (line === name + unsetComment) return [];
      return [[name, line.includes("$") ? line.replace(/^[^=:]*[=:]/, "").trim() : value]];
    }),
  );
}

/** Empties the lines of these variables. All other lines keep their numbers. */
export function blankAssignments(text: string, names: readonly string[]): string {
  if (names.length === 0) return text;
  const { assignments, sourceTexts } = parseDotenv(text, () => undefined);
  const lines = text.split(/\r\n?|\n/);
  for (const [index, { name, line }] of assignments.entries())
    if (names.includes(name))
      lines.fill("", line - 1, line - 1 + (sourceTexts[index] ?? "").split("\n").length);
  return lines.join("\n");
}

/** Filters the assignments of an env file. They stay verbatim, so references between them still work. */
export function onlyAssignments(text: string, shouldKeep: (name: string) => boolean): string {
  const { assignments, sourceTexts } = parseDotenv(text, () => undefined);
  return assignments
    .flatMap(({ name }, index) => (shouldKeep(name) ? `${sourceTexts[index]}\n` : []))
    .join("");
}

/** Formats values as an env file, quoted so that they parse back unchanged. */
export function envText(values: Iterable<readonly [string, string]>, isRaw = false): string {
  const quoted = (value: string) =>
    /['\r\\]/.test(value)
      ? `"${value.replace(/["\\$]/g, "\\$&").replaceAll("\r", "\\r")}"`
      : `'${value}'`;
  return [...values].map(([name, value]) => `${name}=${isRaw ? value : quoted(value)}\n`).join("");
}

/** Maps each variable to the source text of its last assignment. */
export function linesIn(text: string): Map<string, string | undefined> {
  const { assignments, sourceTexts } = parseDotenv(text, () => undefined);
  return new Map(assignments.map(({ name }, index) => [name, sourceTexts[index]]));
}

/** Removes the assignments of these variables. Returns the text unchanged if it has none of them. */
export function withoutNames(text: string, names: readonly string[]): string {
  if (names.length === 0) return text;
  const lines = linesIn(text);
  return names.some((name) => lines.has(name))
    ? onlyAssignments(text, (name) => !names.includes(name))
    : text;
}

/**
 * Replaces the assignments of these variables with name-only placeholder lines. If a variable is set again later, its
 * placeholder shows which env file, and so which services, it belongs to.
 */
export function withPlaceholders(text: string, names: readonly string[]): string {
  if (names.length === 0) return text;
  const lines = linesIn(text);
  const toReplace = names.filter(
    (name) => lines.has(name) && lines.get(name) !== name + unsetComment,
  );
  return (
    withoutNames(text, toReplace) + toReplace.map((name) => `${name}${unsetComment}\n`).join("")
  );
}

export function placeholdersIn(text: string): string[] {
  if (!text.includes(unsetComment)) return [];
  return [...linesIn(text)].flatMap(([name, line]) => (line === name + unsetComment ? name : []));
}
