// The change guard checks whether a write would cause harm, such as losing a route or a service's last task. It is not
// part of Docker's API. See docs/reference/change-guard.md.

/** "reject" makes a write fail for any finding without an answer, not only for harmful ones. "skip" accepts all. */
export const guardHeader = "x-skep-guard";
/** The names of the findings that the client accepts, separated by commas. */
export const acceptHeader = "x-skep-accept";

/** An effect of a change that its author may not intend. */
export interface GuardFindingJson {
  /** A GuardFindingKind, or a word that only a newer daemon knows. */
  readonly Kind: string;
  /** What an answer must say, such as "login:shop.example.com". */
  readonly Name?: string;
  /** The stack that is harmed, or "". */
  readonly Stack: string;
  readonly Text: string;
  /** How to avoid the harm, or "". */
  readonly Advice: string;
  /** A label or the request has accepted it. */
  readonly Answered?: boolean;
  /** What a label or compose file must say, if that is not `Name`. */
  readonly Answer?: string;
}
