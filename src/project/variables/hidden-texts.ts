import { hiddenValue } from "../../api/syntax/diff-values.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { invalidArgument } from "../../base/errors.ts";
import type { ComposeSource } from "../load/load.ts";

/** Throws INVALID_ARGUMENT if a file has what commands print in place of a password, unless the stack runs with that text. */
export function checkNothingHidden(
  sources: readonly ComposeSource[],
  present: readonly ServiceSpecJson[],
): void {
  const places = sources.flatMap(({ file, text }) => {
    const at = text
      .split("\n")
      .findIndex((line) => line.replace(/(^|\s)#.*/, "").includes(hiddenValue));
    return at < 0 ? [] : `${file}:${at + 1}`;
  });
  if (places.length === 0 || JSON.stringify(present).includes(hiddenValue)) return;
  const message = `${places[0]}: ${hiddenValue} stands for a value that Skep has not printed; deploy the project's own files, or make this one with \`skep stack config --show-values\`. If you mean that text, take it from a variable`;
  throw invalidArgument(message);
}
