import { fewNames } from "../../base/lists.ts";
import { shellWord } from "../../base/shell-word.ts";

/** A change by someone else that a deploy would revert. */
export interface Finding {
  readonly kind: "commit" | "by-hand" | "private-file" | "variable" | "sources" | "second-stack";
  /** What an answer must say. Without it, the finding is a notice. */
  readonly name?: string;
  /**
   * Completes the sentence "this deploy …": "replaces ./site.key, which ann@laptop sent". Contains names, never values.
   */
  readonly text: string;
  /** Only `refuse-all` refuses it. Scripts rely on what `refuse` lets pass, so every new kind of finding needs this. */
  readonly isOptIn?: boolean;
}

/** Abbreviates a list of names: "a, b and 3 more". */
export function abbreviateNames(names: readonly string[], shownMax = 8): string {
  return fewNames(names, shownMax);
}

/** Formats a repeated flag for a message. */
export function flagsText(flag: string, values: readonly string[]): string {
  return `\`${values.map((value) => `${flag} ${shellWord(value)}`).join(" ")}\``;
}
