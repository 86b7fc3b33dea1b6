import type { Command } from "commander";
import { parseAnswers } from "../../api/syntax/findings.ts";
import type { ChangeGuardFlags } from "../../operations/guard/choose-action.ts";
import { onUndoChoices } from "../../project/schema/decode-objects.ts";
import { parseChoice } from "../../project/values/values.ts";

/** Adds `--accept`, `--on-undo` and `--yes`. */
export function withChangeGuardFlags(command: Command): Command {
  return withAcceptFlag(command)
    .option(
      "--on-undo <action>",
      "what to do about findings: ask, warn or refuse (default: x-skep-on-undo, or else ask, which refuses harmful ones in a script)",
      (text) => parseChoice("--on-undo", text, onUndoChoices),
    )
    .option("-y, --yes", "accept all findings, and do not ask for confirmation");
}

/** Adds `--allow-downgrade` to a command that has `--accept`, as a name for the answer `downgrade:*`. */
export function withDowngradeFlag(command: Command): Command {
  return command
    .option("--allow-downgrade", "start an older image on data that a newer one has served")
    .on("option:allow-downgrade", () => {
      const { accept = [] } = command.opts<ChangeGuardFlags>();
      command.setOptionValueWithSource("accept", [...accept, "downgrade:*"], "cli");
    });
}

export function withAcceptFlag(command: Command): Command {
  return command.option(
    "--accept <name>",
    "accept the change guard's finding of this name, such as login:shop.example.com",
    (text, previous: string[] = []) => parseAnswers("--accept", [...previous, text].join(",")),
  );
}
