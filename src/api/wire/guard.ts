// The change guard is not part of Docker's API. docs/reference/change-guard.md describes it.

/** With "reject", a write that has findings fails with them. With "skip", it is not compared. Otherwise they are warnings. */
export const guardHeader = "x-skep-guard";

/** Harm that a change would do. */
export interface GuardFindingJson {
  /** A GuardFindingKind, or a word that only a newer daemon knows. */
  readonly Kind: string;
  /** The stack that is harmed, or "". */
  readonly Stack: string;
  readonly Text: string;
  /** How to avoid the harm, or "". */
  readonly Advice: string;
}
