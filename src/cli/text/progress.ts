import { escapeControl } from "../../client/text/escape-control.ts";
import type { ProgressEvent, ProgressView } from "../../operations/session.ts";

interface Output {
  print(text: string, isRaw?: boolean): void;
  readonly terminal: boolean;
  readonly columns: number;
}

/** On a terminal, overwrites the previous state. Elsewhere, prints the new lines. */
export function printProgress(output: Output, event: ProgressEvent): void {
  if (!output.terminal) {
    for (const line of event.logLines)
      if (!event.previous.logLines.includes(line)) output.print(escapeControl(line));
    return;
  }
  // The terminal must not wrap lines itself, because then the cursor would not return to the first one.
  const rowsOf = ({ lines }: ProgressView) =>
    lines.flatMap((line) => wrapped(escapeControl(line), output.columns));
  const [before, rows] = [rowsOf(event.previous), rowsOf(event)];
  // ANSI: move the cursor up, and erase to the end of the screen.
  const erasePrevious = before.length > 0 ? `\u001b[${before.length}A\u001b[J` : "";
  if (rows.length > 0) output.print(`${erasePrevious}${rows.join("\n")}`, true);
}

/** Wraps at spaces, or mid-word if a word does not fit. */
function wrapped(line: string, columns: number): string[] {
  const rows = line.match(new RegExp(`.{1,${columns}}(?= |$)|.{1,${columns}}`, "gu")) ?? [""];
  return rows.map((row, index) => (index === 0 ? row : row.trimStart()));
}
