import { RE2JS } from "re2js";
import { patternLengthMax } from "../../../api/syntax/log-pattern.ts";
import { withoutColours } from "../../../base/colour-codes.ts";
import { ClusterError, errorMessage } from "../../../base/errors.ts";

/** The work for each character can grow with the instructions of a pattern, so one with more is refused. */
const instructionsMax = 3000;

/** The test of a line, which disregards colours and the carriage return of a terminal. Throws INVALID_ARGUMENT. */
export function compilePattern(pattern: string): (line: string) => boolean {
  if (pattern.length > patternLengthMax)
    throw refusal(`it has more than ${patternLengthMax} characters`);
  const compiled = compile(pattern);
  if (compiled.programSize() > instructionsMax) throw refusal("its repetitions are too large");
  return (line) => compiled.test(withoutColours(line.endsWith("\r") ? line.slice(0, -1) : line));
}

function compile(pattern: string): RE2JS {
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    throw refusal(`${errorMessage(error)}; the syntax is RE2's, where \\ makes a sign literal`);
  }
}

function refusal(reason: string): ClusterError {
  return new ClusterError("INVALID_ARGUMENT", `invalid pattern: ${reason}`);
}
