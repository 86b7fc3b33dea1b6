import { SubstitutionError, type Variables } from "./substitute.ts";

/** Returns the replacement for an unset variable. `reference` is its source text, such as "${A}". */
type OnUnset = (name: string, reference: string) => string;

const depthMax = 20;

/**
 * Expands variables as Compose does. Unlike in `substitute` (the `docker stack` rules), a `$` that starts no variable
 * is literal, braces in a default must balance, and defaults are always expanded. Returns undefined for syntax that
 * Compose rejects. Throws SubstitutionError if a required variable is missing.
 */
export function expand(
  text: string,
  variables: Variables,
  onUnset: OnUnset,
  depth = 0,
): string | undefined {
  // Matches `$$`, `$NAME`, `${NAME}`, or `${NAME` followed by an operator such as `:-`.
  const references = /\$(?:\$|([A-Za-z_]\w*)|\{(?:([A-Za-z_]\w*)(?:\}|(:?)([-?+])))?)/g;
  let [result, offset] = ["", 0];
  for (let match = references.exec(text); match !== null; match = references.exec(text)) {
    const [reference, bareName, bracedName, colon, operator] = match;
    const name = bracedName ?? bareName;
    result += text.slice(offset, match.index);
    if (reference === "$$") result += "$";
    else if (name === undefined || depth > depthMax) return undefined;
    else if (operator === undefined) result += variables(name) ?? onUnset(name, reference);
    else {
      const end = closingBrace(text, references.lastIndex);
      if (end < 0) return undefined;
      const value = variables(name);
      const isSet = value !== undefined && !(colon && value === "");
      const word = text.slice(references.lastIndex, end);
      // "+" uses its word when the variable is set; "-" and "?" use theirs when it is unset.
      const usesWord = operator === "+" ? isSet : !isSet;
      const chosen = usesWord ? expand(word, variables, onUnset, depth + 1) : (value ?? "");
      if (chosen === undefined) return undefined;
      if (operator === "?" && !isSet) throw SubstitutionError.required(name, chosen);
      result += chosen;
      references.lastIndex = end + 1;
    }
    offset = references.lastIndex;
  }
  return result + text.slice(offset);
}

// Returns the offset of the brace that closes a reference, or -1. Like Compose, this does not count a brace that
// directly follows an opening brace. If the braces do not balance, the last "}" on the line closes the reference.
function closingBrace(text: string, start: number): number {
  const braces = /\{[{}]?|\}|\n/g;
  braces.lastIndex = start;
  let [openCount, lastClosing] = [1, -1];
  while (openCount > 0) {
    const found = braces.exec(text)?.[0] ?? "\n";
    if (found === "\n") break;
    if (found.endsWith("}")) lastClosing = braces.lastIndex - 1;
    openCount += found === "}" ? -1 : 1;
  }
  return lastClosing;
}
