import type { OperationSession, ProgressView } from "./session.ts";

/** Returns the function with which one wait reports its state. */
export function progressReporter(
  session: OperationSession,
): (lines: readonly string[], logLines?: readonly string[]) => void {
  let previous: ProgressView = { lines: [], logLines: [] };
  return (lines, logLines = lines) => {
    session.emit({ kind: "progress", lines, logLines, previous });
    // An empty state erases nothing.
    previous = { lines: lines.length > 0 ? lines : previous.lines, logLines };
  };
}
