import { fewNames } from "../../base/lists.ts";

/** Something of others that a deploy would undo. */
export interface Finding {
  readonly kind: "commit" | "by-hand" | "private-file" | "variable" | "sources" | "second-stack";
  /** Continues "this deploy …", as in "replaces ./site.key, which ann@laptop sent". It never has a value. */
  readonly text: string;
}

/** Pure: such as "a, b and 3 more". */
export function someOf(names: readonly string[], shownMax = 8): string {
  return fewNames(names, shownMax);
}
