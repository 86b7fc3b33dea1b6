import type { Effort } from "./refusals.ts";

// The patterns of ${NAME#…} and its kind know only "*" and "?". They are not made into regular expressions, whose time
// can grow with a power of the length.

/** "*", "?", or a character that stands for itself after "=". */
type Token = string;

/** Pure: applies one of the operators #, ##, %, %%, / and // to a value. */
export function applyPattern(
  value: string,
  operation: { readonly operator: string; readonly pattern: string; readonly replacement: string },
  effort: Effort,
): string {
  const { operator, pattern, replacement } = operation;
  const tokens = (pattern.match(/\\.|./gsu) ?? []).map((text) =>
    text === "*" || text === "?" ? text : `=${text.replace(/^\\(?=.)/s, "")}`,
  );
  if (operator === "//" && pattern === "") return value;
  effort.spend(value.length + pattern.length);
  const text = [...value];
  if (operator.startsWith("/")) {
    let result = "";
    for (let at = 0; at < text.length || at === 0; ) {
      const end = matchEnds(tokens, text, at, effort).at(-1);
      if (end === undefined) {
        result += text[at++] ?? "";
        continue;
      }
      effort.spend(replacement.length);
      result += replacement;
      if (operator === "/" || end === at) return result + text.slice(end).join("");
      at = end;
    }
    return result;
  }
  const facing = (list: string[]) => (operator.startsWith("%") ? list.toReversed() : list);
  const ends = matchEnds(facing(tokens), facing(text), 0, effort);
  return facing(facing(text).slice(ends.at(operator.length === 2 ? -1 : 0) ?? 0)).join("");
}

/** Each place, in ascending order, at which a match that begins at `start` can end. */
function matchEnds(
  tokens: readonly Token[],
  text: readonly string[],
  start: number,
  effort: Effort,
): number[] {
  let ends = [start];
  for (const token of tokens) {
    const [first] = ends;
    if (first === undefined) break;
    ends =
      token === "*"
        ? Array.from({ length: text.length - first + 1 }, (_, index) => first + index)
        : ends
            .filter((at) => at < text.length && (token === "?" || token === `=${text[at]}`))
            .map((at) => at + 1);
    // A place costs far more time than a copied character.
    effort.spend(8 * (ends.length + 1));
  }
  return ends;
}
