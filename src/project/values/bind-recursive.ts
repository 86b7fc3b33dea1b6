import type { MountJson } from "../../api/wire/service.ts";

type BindOptions = NonNullable<MountJson["BindOptions"]>;

/** The values of `bind-recursive` in a flag, and of `bind.recursive` in a compose file. */
export const recursiveWords = ["enabled", "disabled", "writable", "readonly"] as const;

export type RecursiveWord = (typeof recursiveWords)[number];

const fields = {
  disabled: "NonRecursive",
  writable: "ReadOnlyNonRecursive",
  readonly: "ReadOnlyForceRecursive",
} as const;

/** Pure: the options of the API for a word. */
export function recursiveOptions(word: RecursiveWord): BindOptions {
  return word === "enabled" ? {} : { [fields[word]]: true };
}

/** Pure: the word for the options of the API; undefined for the default. */
export function recursiveWordOf(options: BindOptions): RecursiveWord | undefined {
  return recursiveWords.find((word) => word !== "enabled" && options[fields[word]] === true);
}
