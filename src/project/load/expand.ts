import { SubstitutionError, type Variables } from "./substitute.ts";

/** Returns the replacement of a variable that is not set. `typed` is the reference as written, such as "${A}". */
type OnUnset = (name: string, typed: string) => string;

const depthMax = 20;

/**
 * Pure: replaces variables as Compose does. Unlike in `substitute`, a `$` that begins no variable is text, braces in a
 * default come in pairs, and no default is taken literally. Returns undefined for a syntax that Compose refuses. Throws
 * SubstitutionError if a required variable is missing.
 */
export function expand(
  text: string,
  variables: Variables,
  onUnset: OnUnset,
  depth = 0,
): string | undefined {
  const references = /\$(?:\$|([A-Za-z_]\w*)|\{(?:([A-Za-z_]\w*)(?:\}|(:?)([-?+])))?)/g;
  let [result, offset] = ["", 0];
  for (let match = references.exec(text); match !== null; match = references.exec(text)) {
    const [typed, plain, name = plain, colon, action] = match;
    result += text.slice(offset, match.index);
    if (typed === "$$") result += "$";
    else if (name === undefined || depth > depthMax) return undefined;
    else if (action === undefined) result += variables(name) ?? onUnset(name, typed);
    else {
      const end = closingBrace(text, references.lastIndex);
      if (end < 0) return undefined;
      const value = variables(name);
      const isSet = value !== undefined && !(colon && value === "");
      const word = text.slice(references.lastIndex, end);
      const chosen =
        isSet === (action === "+") ? expand(word, variables, onUnset, depth + 1) : (value ?? "");
      if (chosen === undefined) return undefined;
      if (action === "?" && !isSet) throw SubstitutionError.required(name, chosen);
      result += chosen;
      references.lastIndex = end + 1;
    }
    offset = references.lastIndex;
  }
  return result + text.slice(offset);
}

// Compose does not count a brace right after an opening one. If the count does not come out, the line's last one closes.
function closingBrace(text: string, start: number): number {
  const braces = /\{[{}]?|\}|\n/g;
  braces.lastIndex = start;
  let [open, last] = [1, -1];
  while (open > 0) {
    const found = braces.exec(text)?.[0] ?? "\n";
    if (found === "\n") break;
    if (found.endsWith("}")) last = braces.lastIndex - 1;
    open += found === "}" ? -1 : 1;
  }
  return last;
}
