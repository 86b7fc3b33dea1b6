import type { InputFileJson } from "../../api/wire/variables.ts";
import { parseDotenv } from "../load/dotenv.ts";
import type { ComposeSource } from "../load/load.ts";

const unsetComment = " # removed by skep env unset";

export function isEnvFile({ Kind }: InputFileJson): boolean {
  return Kind.startsWith("dotenv") || Kind === "env";
}

/** Pure: the files of a release that filled in its compose files, in their order. */
export function dotenvsOf(files: readonly InputFileJson[]): InputFileJson[] {
  const parts = files.filter(({ Kind }) => Kind === "dotenv-part");
  return parts.length > 0 ? parts : files.filter(({ Kind }) => Kind === "dotenv");
}

/** Pure: the values that an env file gives by itself. */
export function valuesIn(text: string): Map<string, string> {
  const { assignments } = parseDotenv(text, () => undefined);
  return new Map(
    assignments.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]])),
  );
}

/** Pure: some assignments of an env file as they are written, so that they still refer to each other. */
export function onlyAssignments(text: string, isWanted: (name: string) => boolean): string {
  const { assignments, written } = parseDotenv(text, () => undefined);
  return assignments.flatMap(({ name }, at) => (isWanted(name) ? `${written[at]}\n` : [])).join("");
}

/** Pure: one text with the meaning of all. */
export function joinedText(files: readonly ComposeSource[]): string {
  return files.reduce((joined, { text, isFallback }) => {
    const fixed = valuesIn(isFallback ? joined : "");
    return joined + onlyAssignments(text, (name) => !fixed.has(name));
  }, "");
}

/** Pure: an env file with exactly these values. */
export function envText(values: Iterable<readonly [string, string]>, isRaw = false): string {
  const quoted = (value: string) =>
    /['\r\\]/.test(value)
      ? `"${value.replace(/["\\$]/g, "\\$&").replaceAll("\r", "\\r")}"`
      : `'${value}'`;
  return [...values].map(([name, value]) => `${name}=${isRaw ? value : quoted(value)}\n`).join("");
}

/** Pure: the line that gives each variable its value. */
export function linesIn(text: string): Map<string, string | undefined> {
  const { assignments, written } = parseDotenv(text, () => undefined);
  return new Map(assignments.map(({ name }, at) => [name, written[at]]));
}

/** Pure: a text that has none of the variables stays as it is. */
export function withoutNames(text: string, names: readonly string[]): string {
  const lines = linesIn(names.length > 0 ? text : "");
  return names.some((name) => lines.has(name))
    ? onlyAssignments(text, (name) => !names.includes(name))
    : text;
}

/** Pure: the text `top`, with the variables that only `base` has. Those that `top` refers to come before it. */
export function layeredText(base: string, top: string): string {
  const own = linesIn(top);
  const usedIn = (text = "") => [...text.matchAll(/\$\{?(\w+)/g)].map(([, name = ""]) => name);
  const [lines, used] = [linesIn(base), new Set(usedIn(top))];
  for (const name of used) for (const other of usedIn(lines.get(name))) used.add(other);
  const [before, after] = [true, false].map((isUsed) =>
    onlyAssignments(base, (name) => !own.has(name) && used.has(name) === isUsed),
  );
  return `${before}${top}${after && !top.endsWith("\n") ? "\n" : ""}${after}`;
}

/** Pure: the text in which only the names of these variables are left. By them, a later value finds its services again. */
export function withPlaceholders(text: string, names: readonly string[]): string {
  const lines = linesIn(names.length > 0 ? text : "");
  const gone = names.filter((name) => lines.has(name) && lines.get(name) !== name + unsetComment);
  return withoutNames(text, gone) + gone.map((name) => `${name}${unsetComment}\n`).join("");
}

export function placeholdersIn(text: string): string[] {
  if (!text.includes(unsetComment)) return [];
  return [...linesIn(text)].flatMap(([name, line]) => (line === name + unsetComment ? name : []));
}
