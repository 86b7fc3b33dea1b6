/** A longer value of the parameter `grep` is refused. */
export const patternLengthMax = 500;

/** The most lines that the parameters `before` and `after` can add to each match. */
export const contextLinesMax = 100;

/** How many of a task's lines before and after each match a search also returns. */
export interface MatchContext {
  readonly before: number;
  readonly after: number;
}

/**
 * The response header that confirms that `grep` was applied. dockerd ignores the parameter. Its value is "context" if
 * `before` and `after` were applied too, which the previous release ignores.
 */
export const searchedHeader = "skep-searched";

/** Builds the `grep` query parameter, an RE2 regular expression. */
export function logPattern(
  text: string,
  { isLiteral, ignoresCase }: { readonly isLiteral: boolean; readonly ignoresCase: boolean },
): string {
  const source = isLiteral ? text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&") : text;
  return ignoresCase && source !== "" ? `(?i)${source}` : source;
}
