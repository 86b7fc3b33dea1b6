/** Something of others that a deploy would undo. */
export interface Finding {
  readonly kind: "commit" | "by-hand" | "private-file" | "variable" | "second-stack";
  /** Continues "this deploy …", as in "replaces ./site.key, which ann@laptop sent". It never has a value. */
  readonly text: string;
}
