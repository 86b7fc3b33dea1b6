import type { MatchContext } from "../../../api/syntax/log-pattern.ts";

/** Longer lines are cut off while they wait for a match, which bounds the memory of a search. */
const waitingBytesMax = 16 * 1024;

/** What a search with context carries from one chunk of a log to the next. */
export interface ContextWindow<Line> {
  /** The latest lines that were not returned, oldest first. */
  readonly waiting: Line[];
  /** How many further lines follow the last match as its context. */
  afterLeft: number;
  /** How many further matches are too early for `tail`, and count as ordinary lines. */
  surplus: number;
}

export function emptyWindow<Line>(): ContextWindow<Line> {
  return { waiting: [], afterLeft: 0, surplus: 0 };
}

/** Passes the next line of a log through the window, and returns the lines that are due now. */
export function admitLine<Line extends { readonly bytes: string }>(
  window: ContextWindow<Line>,
  { before, after }: MatchContext,
  line: Line,
  isMatch: boolean,
): (Line & { readonly isContext?: boolean })[] {
  const asContext = (neighbour: Line) => ({ ...neighbour, isContext: true });
  if (isMatch && window.surplus === 0) {
    window.afterLeft = after;
    return [...window.waiting.splice(0).map(asContext), line];
  }
  if (isMatch) window.surplus -= 1;
  if (window.afterLeft > 0) {
    window.afterLeft -= 1;
    return [asContext(line)];
  }
  const isLong = line.bytes.length > waitingBytesMax;
  window.waiting.push(
    isLong ? { ...line, bytes: `${line.bytes.slice(0, waitingBytesMax)}\n` } : line,
  );
  if (window.waiting.length > before) window.waiting.shift();
  return [];
}
