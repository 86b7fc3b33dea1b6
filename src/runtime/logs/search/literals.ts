/** Matches patterns that are just literals separated by `|`. These are safe and equivalent as native RegExps. */
const literalAlternation = /^(?:[\p{L}\p{M}\w !"#%&',/:;<=>@`~|-]|\\[\\^$.*+?()[\]{}|])+$/u;
/** Matches the flag "(?i)" at the start of the pattern or of an alternative. */
const ignoreCase = /(?<=^|[^\\]\|)\(\?i\)/g;

/** The pattern without its "(?i)" flags, if the rest is only literals separated by `|`. Otherwise undefined. */
export function literalsOf(pattern: string): string | undefined {
  const literals = pattern.replace(ignoreCase, "");
  return literalAlternation.test(literals) ? literals : undefined;
}
