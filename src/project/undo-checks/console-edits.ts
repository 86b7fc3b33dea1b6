import type { InputFileJson } from "../../api/wire/variables.ts";
import type { Finding } from "./finding.ts";

const uneditedKind = "unedited";

/** Whether the console's editor shows the file: a compose file, or one that it includes or extends. */
export function isEditable({ Kind }: InputFileJson): boolean {
  return Kind === "compose" || Kind === "other";
}

/**
 * Adds to the `files` of a deploy from the console the text that each had before its first edit there. `opened` are the
 * files from which the edit began.
 */
export function withUneditedTexts(
  files: readonly InputFileJson[],
  opened: readonly InputFileJson[],
): InputFileJson[] {
  const unedited = files.filter(isEditable).flatMap(({ Path, Text }) => {
    const before =
      uneditedText(opened, Path) ??
      opened.find((file) => isEditable(file) && file.Path === Path)?.Text ??
      "";
    return before === Text ? [] : { Kind: uneditedKind, Path, Text: before, Owner: "" };
  });
  return [...files, ...unedited];
}

/**
 * Reports a deploy whose `files` lack a line that the console has added to the `deployed` ones, or have one that it has
 * removed. Lines are only counted, so that a checkout may have the edit together with other changes.
 */
export function consoleEditFindings(
  stack: string,
  deployed: readonly InputFileJson[],
  files: readonly InputFileJson[],
): Finding[] {
  const edited = deployed.filter(isEditable);
  const before = countLines(edited.map(({ Path, Text }) => uneditedText(deployed, Path) ?? Text));
  const after = countLines(edited.map(({ Text }) => Text));
  const own = countLines(files.filter(isEditable).map(({ Text }) => Text));
  const isUndone = [...before.keys(), ...after.keys()].some((line) => {
    const [was = 0, is = 0, would = 0] = [before, after, own].map((counts) => counts.get(line));
    return (is > was && would < is) || (is < was && would > is);
  });
  if (!isUndone) return [];
  const text = `undoes an edit of the compose file that was made in the console; to keep it, copy it from the page of stack ${stack} in \`skep dashboard\``;
  return [{ kind: "by-hand", text }];
}

function uneditedText(files: readonly InputFileJson[], path: string): string | undefined {
  return files.find(({ Kind, Path }) => Kind === uneditedKind && Path === path)?.Text;
}

function countLines(texts: readonly string[]): Map<string, number> {
  const lines = texts
    .flatMap((text) => text.split("\n"))
    .flatMap((line) => line.replace(/(^|\s)#.*/, "").trim() || []);
  return new Map([...Map.groupBy(lines, String)].map(([line, { length }]) => [line, length]));
}
