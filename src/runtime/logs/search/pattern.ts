import { RE2JS } from "re2js";
import { patternLengthMax } from "../../../api/syntax/log-pattern.ts";
import { withoutColours } from "../../../base/colour-codes.ts";
import { type ClusterError, errorMessage, invalidArgument } from "../../../base/errors.ts";
import type { Pattern } from "./filter-chunk.ts";
import { literalsOf } from "./literals.ts";

/** Limits the size of the compiled program, since the matching cost per character can grow with it. */
const instructionsMax = 3000;
/** The UTF-8 bytes of the Kelvin sign and the long s, which RE2 case-folds to k and s. */
const otherCases = [/\xe2\x84\xaa/g, /\xc5\xbf/g];
const esc = "\x1b";

/** Compiles a line matcher that ignores colour codes and a trailing carriage return. Throws INVALID_ARGUMENT. */
export function compilePattern(pattern: string): Pattern {
  if (pattern.length > patternLengthMax)
    throw patternError(`it has more than ${patternLengthMax} characters`);
  const compiled = compile(pattern);
  if (compiled.programSize() > instructionsMax) throw patternError("its repetitions are too large");
  return {
    matches: (line) =>
      compiled.test(withoutColours(line.endsWith("\r") ? line.slice(0, -1) : line)),
    prefilters: buildPrefilters(pattern),
  };
}

/** Builds fast native regexes that find candidate lines, so that RE2 can skip the rest. */
function buildPrefilters(pattern: string): RegExp[] | undefined {
  const literals = literalsOf(pattern);
  if (literals === undefined) return undefined;
  // A colour code may interrupt a literal, so any line with an escape character is a candidate.
  const colour = new RegExp(esc, "g");
  const bytes = Buffer.from(literals).toString("latin1");
  // With a group, V8 compiles even a single word, which is three times as fast as its substring search.
  const source = `(${bytes})`;
  const isCaseSensitive = literals === pattern;
  if (isCaseSensitive) return [colour, new RegExp(source, "g")];
  // Only the case of ASCII letters can be ignored byte by byte.
  return bytes === literals ? [colour, new RegExp(source, "gi"), ...otherCases] : undefined;
}

function compile(pattern: string): RE2JS {
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    throw patternError(
      `${errorMessage(error)}; the syntax is RE2's, where \\ makes a sign literal`,
    );
  }
}

function patternError(reason: string): ClusterError {
  return invalidArgument(`invalid pattern: ${reason}`);
}
