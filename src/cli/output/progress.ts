import { escapeControl } from "../../client/text/escape-control.ts";
import type { Session } from "../session.ts";

/** Shows the state of an operation. On a terminal it overwrites the previous state; elsewhere it prints new lines. */
export class Progress {
  readonly #session: Session;
  #shown: readonly string[] = [];

  constructor(session: Session) {
    this.#session = session;
  }

  show(texts: readonly string[]): void {
    const session = this.#session;
    const before = this.#shown;
    const lines = texts.map(escapeControl);
    if (!session.terminal) {
      for (const line of lines) if (!before.includes(line)) session.print(line);
      this.#shown = lines;
      return;
    }
    // The terminal must not wrap lines itself, because then the cursor would not return to the first one.
    this.#shown = lines.flatMap((line) => wrapped(line, session.columns));
    // ANSI: move the cursor up, and erase to the end of the screen.
    const erasePrevious = before.length > 0 ? `\u001b[${before.length}A\u001b[J` : "";
    if (this.#shown.length > 0) session.print(`${erasePrevious}${this.#shown.join("\n")}`, true);
    else this.#shown = before;
  }
}

/** Wraps at spaces, or mid-word if a word does not fit. */
function wrapped(line: string, columns: number): string[] {
  const rows = line.match(new RegExp(`.{1,${columns}}(?= |$)|.{1,${columns}}`, "gu")) ?? [""];
  return rows.map((row, index) => (index === 0 ? row : row.trimStart()));
}
