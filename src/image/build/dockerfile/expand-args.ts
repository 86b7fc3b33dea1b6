import { parseError } from "./instructions.ts";

/** Stops arguments that double each other from filling the memory. */
const expandedLengthMax = 65_536;
const token = /"|'|\\(.)|\$(\w+)|\$\{(\w+)((?:[^{}]|\{[^{}]*\})*)\}|[^"'\\$]+|./gs;

/**
 * Pure: removes the quotes of a word and replaces its variables, including the shell's forms with "-", "+" and "?".
 * Throws INVALID_ARGUMENT with the number of the line.
 */
export function expandArgs(word: string, args: ReadonlyMap<string, string>, line: number): string {
  let expanded = "";
  let isQuoted = false;
  const tokens = new RegExp(token);
  for (let match = tokens.exec(word); match !== null; match = tokens.exec(word)) {
    const [whole, escaped, bare, braced, modifier = ""] = match;
    const at = match.index;
    const name = bare ?? braced;
    const literalEnd = whole === "'" && !isQuoted ? word.indexOf("'", at + 1) : -1;
    if (literalEnd >= 0) expanded += word.slice(at + 1, literalEnd);
    else if (whole === '"') isQuoted = !isQuoted;
    else if (name !== undefined) expanded += variable(name, modifier, args, line);
    else if (escaped !== undefined && (!isQuoted || '"$\\'.includes(escaped))) expanded += escaped;
    else expanded += whole;
    if (literalEnd >= 0) tokens.lastIndex = literalEnd + 1;
    if (expanded.length > expandedLengthMax) {
      throw parseError(line, `a value is longer than ${expandedLengthMax} characters`);
    }
  }
  return expanded;
}

function variable(
  name: string,
  modifier: string,
  args: ReadonlyMap<string, string>,
  line: number,
): string {
  const value = args.get(name) ?? "";
  if (modifier === "") return value;
  const [, colon, operator, operand = ""] = /^(:?)([-+?])(.*)$/.exec(modifier) ?? [];
  if (operator === undefined) {
    throw parseError(line, `unsupported modifier (${modifier}) in substitution`);
  }
  const isSet = colon === ":" ? value !== "" : args.has(name);
  if (operator === "+") return isSet ? expandArgs(operand, args, line) : "";
  if (isSet) return value;
  if (operator === "-") return expandArgs(operand, args, line);
  throw parseError(line, `${name}: ${operand || "is not allowed to be unset"}`);
}
