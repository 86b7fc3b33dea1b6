import type { OnUndo } from "../../project/schema/decode-objects.ts";
import type { OperationSession } from "../session.ts";

export interface ChangeGuardFlags {
  readonly accept?: readonly string[];
  readonly onUndo?: OnUndo;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

/** Whether an operation may ask the user. */
export function mayAsk(session: OperationSession, { yes }: Pick<ChangeGuardFlags, "yes">): boolean {
  return !yes && session.confirm !== undefined;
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
