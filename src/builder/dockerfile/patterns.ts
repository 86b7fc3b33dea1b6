import type { ExpansionBudget } from "./refusals.ts";

// Glob matching for ${NAME#…} and related expansions, which support only "*" and "?". Regular expressions are avoided,
// because their backtracking can take polynomial time.

/** "*", "?", or "=" followed by a literal character. */
type Token = string;

/** Applies one of the operators #, ##, %, %%, / and // to a value. */
export function applyPattern(
  value: string,
  operation: { readonly operator: string; readonly pattern: string; readonly replacement: string },
  budget: ExpansionBudget,
): string {
  const { operator, pattern, replacement } = operation;
  const tokens = (pattern.match(/\\.|./gsu) ?? []).map((text) =>
    text === "*" || text === "?" ? text : `=${text.replace(/^\\(?=.)/s, "")}`,
  );
  if (operator === "//" && pattern === "") return value;
  budget.spend(value.length + pattern.length);
  const text = [...value];
  if (operator.startsWith("/")) {
    let result = "";
    // An empty text gets one attempt too, because "*" matches it.
    for (let offset = 0; offset < text.length || offset === 0;) {
      const end = matchEnds(tokens, text, offset, budget).at(-1);
      if (end === undefined) {
        result += text[offset++] ?? "";
        continue;
      }
      budget.spend(replacement.length);
      result += replacement;
      // "/" replaces only the first match. An empty match would never advance.
      if (operator === "/" || end === offset) return result + text.slice(end).join("");
      offset = end;
    }
    return result;
  }
  // A suffix is matched as a prefix of the reversed text. A doubled operator takes the longest match.
  const oriented = (list: string[]) => (operator.startsWith("%") ? list.toReversed() : list);
  const ends = matchEnds(oriented(tokens), oriented(text), 0, budget);
  const matchLength = (operator.length === 2 ? ends.at(-1) : ends[0]) ?? 0;
  const remainder = oriented(text).slice(matchLength);
  return oriented(remainder).join("");
}

/** All offsets, in ascending order, at which a match that begins at `start` can end. */
function matchEnds(
  tokens: readonly Token[],
  text: readonly string[],
  start: number,
  budget: ExpansionBudget,
): number[] {
  let ends = [start];
  for (const token of tokens) {
    const [first] = ends;
    if (first === undefined) break;
    if (token === "*") {
      ends = Array.from({ length: text.length - first + 1 }, (_, index) => first + index);
    } else {
      const matchesAt = (offset: number) =>
        offset < text.length && (token === "?" || token === `=${text[offset]}`);
      ends = ends.filter(matchesAt).map((offset) => offset + 1);
    }
    // Weighted by 8, because tracking an offset costs far more than copying a character.
    budget.spend(8 * (ends.length + 1));
  }
  return ends;
}
