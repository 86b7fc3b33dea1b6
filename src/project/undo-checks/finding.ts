import { findingName } from "../../api/syntax/findings.ts";
import { fewNames } from "../../base/lists.ts";
import { shellWord } from "../../base/shell-word.ts";

/** An effect of a deploy that its author may not intend, and that only the client can see. */
export interface Finding {
  readonly kind: "values" | "stack" | "file" | "by-hand" | "private-file" | "variable" | "sources";
  /** What an answer must say. Without it, the finding is a notice. */
  readonly name?: string;
  /**
   * Completes the sentence "this deploy …": "replaces ./site.key, which ann@laptop sent". Contains names, never values.
   */
  readonly text: string;
  /** The finding applies only if the release writes this secret or config. Only the cluster can compare the content. */
  readonly object?: { readonly list: "Secrets" | "Configs"; readonly name: string };
}

/** The name of the finding about a private file or folder. `path` is relative to the project's folder. */
export function valuesName(path: string): string {
  return findingName("values", path);
}

/** Abbreviates a list of names: "a, b and 3 more". */
export function abbreviateNames(names: readonly string[], shownMax = 8): string {
  return fewNames(names, shownMax);
}

/** Formats a repeated flag for a message. */
export function flagsText(flag: string, values: readonly string[]): string {
  return `\`${values.map((value) => `${flag} ${shellWord(value)}`).join(" ")}\``;
}
