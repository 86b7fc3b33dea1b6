/** A longer value of the parameter `grep` is refused. */
export const patternLengthMax = 500;

/** The response header that confirms that `grep` was applied. dockerd ignores the parameter. */
export const searchedHeader = "skep-searched";

/** Builds the `grep` query parameter, an RE2 regular expression. */
export function logPattern(
  text: string,
  { isLiteral, ignoresCase }: { readonly isLiteral: boolean; readonly ignoresCase: boolean },
): string {
  const source = isLiteral ? text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&") : text;
  return ignoresCase && source !== "" ? `(?i)${source}` : source;
}
