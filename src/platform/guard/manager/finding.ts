import type { GuardFindingKind } from "../../../api/syntax/findings.ts";
import type { GuardFinding } from "../../../gen/skep/GuardFinding.ts";

/** What a comparison reports, before the write's answers are applied. */
export interface Finding extends Omit<GuardFinding, "kind" | "isAnswered" | "answer"> {
  readonly kind: GuardFindingKind;
}
