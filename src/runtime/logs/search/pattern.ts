import { RE2JS } from "re2js";
import { patternLengthMax } from "../../../api/syntax/log-pattern.ts";
import { withoutColours } from "../../../base/colour-codes.ts";
import { type ClusterError, errorMessage, invalidArgument } from "../../../base/errors.ts";
import type { Pattern } from "./sift.ts";

/** The work for each character can grow with the instructions of a pattern, so one with more is refused. */
const instructionsMax = 3000;
/** Texts with `|` between them. Such a pattern means the same to JavaScript, and has nothing to backtrack over. */
const plainForm = /^(?:[\w !"#%&',/:;<=>@`~|-]|\\[\\^$.*+?()[\]{}|])+$/;
const ignoreCase = /(?<=^|[^\\]\|)\(\?i\)/g;
/** The UTF-8 of the Kelvin sign and the long s, which RE2 takes for cases of k and s. */
const otherCases = [/\xe2\x84\xaa/g, /\xc5\xbf/g];
const esc = "\x1b";

/** The test of a line, which disregards colours and the carriage return of a terminal. Throws INVALID_ARGUMENT. */
export function compilePattern(pattern: string): Pattern {
  if (pattern.length > patternLengthMax)
    throw refusal(`it has more than ${patternLengthMax} characters`);
  const compiled = compile(pattern);
  if (compiled.programSize() > instructionsMax) throw refusal("its repetitions are too large");
  return {
    matches: (line) =>
      compiled.test(withoutColours(line.endsWith("\r") ? line.slice(0, -1) : line)),
    signs: signsOf(pattern),
  };
}

function signsOf(pattern: string): RegExp[] | undefined {
  const texts = pattern.replace(ignoreCase, "");
  if (!plainForm.test(texts)) return undefined;
  // A colour may begin in the middle of a text.
  const colour = new RegExp(esc, "g");
  if (texts === pattern) return [colour, new RegExp(texts, "g")];
  return [colour, new RegExp(texts, "gi"), ...otherCases];
}

function compile(pattern: string): RE2JS {
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    throw refusal(`${errorMessage(error)}; the syntax is RE2's, where \\ makes a sign literal`);
  }
}

function refusal(reason: string): ClusterError {
  return invalidArgument(`invalid pattern: ${reason}`);
}
