import { accepts } from "../api/syntax/findings.ts";
import type { GuardAnswersInput } from "../gen/skep/GuardAnswers.ts";
import type { GuardModeInput } from "../gen/skep/GuardMode.ts";

/** What a write request says to the change guard. */
interface Answering {
  readonly guard?: GuardModeInput;
  readonly answers?: GuardAnswersInput | null;
}

/** Whether the request accepts the finding of this name. */
export function isAccepted({ guard, answers }: Answering, name: string): boolean {
  return guard === "GUARD_SKIP" || (answers?.names ?? []).some((answer) => accepts(answer, name));
}
