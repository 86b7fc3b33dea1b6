import type { Command } from "commander";
import { type OnUndo, onUndoChoices } from "../../project/schema/decode-objects.ts";
import { parseChoice } from "../../project/values/values.ts";

export interface ChangeGuardFlags {
  readonly onUndo?: OnUndo;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

/** Adds `--on-undo` and `--yes`. */
export function withChangeGuardFlags(command: Command): Command {
  return command
    .option(
      "--on-undo <action>",
      "what to do about a harmful change: ask, warn, refuse or refuse-all (default: x-skep-on-undo, or else ask, which only warns in a script)",
      (text) => parseChoice("--on-undo", text, onUndoChoices),
    )
    .option("-y, --yes", "do not ask for confirmation");
}

export interface GuardActionInputs {
  /** The value of `--on-undo`. */
  readonly flag?: OnUndo | undefined;
  /** The project's `x-skep-on-undo`. */
  readonly setting?: OnUndo | undefined;
  readonly canAsk: boolean;
  /** Whether the loss is the command's very purpose, as with `stop`. */
  readonly isRequested?: boolean;
  /** Whether all findings are of kinds that only `refuse-all` refuses. */
  readonly isOptIn?: boolean;
}

export type GuardAction = Exclude<OnUndo, "refuse-all">;

/**
 * Chooses how to react when the change guard finds that a command would break or undo something. A project's `refuse`
 * is meant to catch accidents, so it becomes `ask` for a requested loss.
 */
export function chooseAction({
  flag,
  setting = "ask",
  canAsk,
  isRequested,
  isOptIn,
}: GuardActionInputs): GuardAction {
  const choice = flag ?? setting;
  if (choice === "warn") return "warn";
  const refuses = choice === "refuse-all" || (choice === "refuse" && !isOptIn);
  if (refuses && (flag !== undefined || !isRequested)) return "refuse";
  return canAsk ? "ask" : "warn";
}
