import type { Command } from "commander";
import { parseAnswers } from "../../api/syntax/findings.ts";
import { type OnUndo, onUndoChoices } from "../../project/schema/decode-objects.ts";
import { parseChoice } from "../../project/values/values.ts";

export interface ChangeGuardFlags {
  readonly accept?: readonly string[];
  readonly onUndo?: OnUndo;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

/** Adds `--accept`, `--on-undo` and `--yes`. */
export function withChangeGuardFlags(command: Command): Command {
  return command
    .option(
      "--accept <name>",
      "accept the change guard's finding of this name, such as login:shop.example.com",
      (text, previous: string[] = []) => parseAnswers("--accept", [...previous, text].join(",")),
    )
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

export interface GuardActionInputs {
  readonly flags: Pick<ChangeGuardFlags, "onUndo" | "yes">;
  /** The project's `x-skep-on-undo`. */
  readonly setting?: OnUndo | undefined;
  readonly canAsk: boolean;
  /** "purpose" is what the command exists for, as with `stop`. */
  readonly effect: "harm" | "notice" | "purpose";
}

export type GuardAction = Exclude<OnUndo, "refuse-all">;

/** Chooses what to do about a finding that no answer names. */
export function chooseAction({
  flags,
  setting = "ask",
  canAsk,
  effect,
}: GuardActionInputs): GuardAction {
  const choice = flags.onUndo ?? (effect === "purpose" ? "warn" : setting);
  if (choice === "refuse" || choice === "refuse-all") return "refuse";
  if (choice === "warn" || flags.yes || effect === "purpose") return "warn";
  if (canAsk) return "ask";
  return effect === "harm" ? "refuse" : "warn";
}
