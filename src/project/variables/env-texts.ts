import type { InputFileJson } from "../../api/wire/variables.ts";
import { parseDotenv } from "../load/dotenv.ts";
import type { ComposeSource } from "../load/load.ts";

export function isEnvFile({ Kind }: InputFileJson): boolean {
  return Kind === "dotenv" || Kind === "env";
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
    /['\r]/.test(value)
      ? `"${value.replace(/["\\$]/g, "\\$&").replaceAll("\r", "\\r")}"`
      : `'${value}'`;
  return [...values].map(([name, value]) => `${name}=${isRaw ? value : quoted(value)}\n`).join("");
}
