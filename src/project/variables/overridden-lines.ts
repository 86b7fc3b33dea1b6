import type { InputFileJson, StoredJson } from "../../api/wire/variables.ts";
import { onlyAssignments, unexpandedValuesIn, withoutNames } from "./env-texts.ts";
import { layeredText } from "./layered-text.ts";
import { ownerOfLine } from "./sources.ts";
import { importedAt, overridesOf } from "./stored-files.ts";

/**
 * The text to record for a private env file. A line that the store overrides does not run, so the change guard never
 * sees it, but `skep env unset` would fall back to it. So the previously recorded line is used instead if an import
 * overrides the line with another value, or if a single stored value overrides it and the recorded line is another
 * checkout's.
 */
export function withoutOverriddenLines(
  { Path, Text }: Pick<InputFileJson, "Path" | "Text">,
  previous: InputFileJson | undefined,
  stored: StoredJson,
  isOwn: (owner: string) => boolean,
): string {
  const local = unexpandedValuesIn(Text);
  const recorded = unexpandedValuesIn(previous?.Text ?? "");
  const imported = unexpandedValuesIn(importedAt(stored, Path)?.Text ?? "");
  const isForeign = (name: string) =>
    previous !== undefined && recorded.has(name) && !isOwn(ownerOfLine(previous, name));
  const withheld = [
    ...[...imported].flatMap(([name, value]) => (local.get(name) === value ? [] : name)),
    ...Object.keys(overridesOf(stored)).filter(
      (name) => local.has(name) && !imported.has(name) && isForeign(name),
    ),
  ].filter((name) => local.get(name) !== recorded.get(name));
  if (withheld.length === 0) return Text;
  return layeredText(
    onlyAssignments(previous?.Text ?? "", (name) => withheld.includes(name)),
    withoutNames(Text, withheld),
  );
}
