import type { Command } from "commander";
import { isPair, parseDocument, visit } from "yaml";
import { hiddenValue, isSettingLabel, withoutValues } from "../../api/syntax/diff-values.ts";
import { escapeControlInLines } from "../../client/text/escape-control.ts";

/** The keys of a compose file below which a value may be a password. */
const freeTextKeys = [
  ...["environment", "command", "entrypoint", "test", "content"],
  ...["labels", "annotations", "options", "driver_opts"],
];

export interface ValueFlags {
  readonly showValues?: boolean;
}

export function withValueFlag(command: Command): Command {
  return command.option(
    "--show-values",
    "also show the values of variables, commands and labels, which may be passwords",
  );
}

/** Prepares a diff for a terminal or CI log, redacting values unless `--show-values` is given. */
export function redactDiff(diff: string, { showValues }: ValueFlags): string {
  return escapeControlInLines(showValues ? diff : withoutValues(diff));
}

/** Redacts possible passwords in a release's compose file, unless `--show-values` is given. */
export function redactCompose(text: string, { showValues }: ValueFlags): string {
  if (showValues || text === "") return text;
  const document = parseDocument(text, { version: "1.1" });
  if (document.errors.length > 0) return hiddenValue;
  visit(document, {
    Scalar: (role, node, path) => {
      // The first two keys are a section and the name of an object.
      const keys = path
        .filter(isPair)
        .map(({ key }) => String(key))
        .slice(2);
      const isSetting = keys.at(-2) === "labels" && isSettingLabel(keys.at(-1) ?? "");
      if (role === "key" || node.value === null || isSetting) return;
      if (keys.some((key) => freeTextKeys.includes(key)))
        Object.assign(node, { value: hiddenValue, type: "PLAIN" });
    },
  });
  return document.toString({ lineWidth: 0 }).trimEnd();
}
