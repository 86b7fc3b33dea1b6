import { stripVTControlCharacters } from "node:util";

/** Of a build whose output is not shown, so many lines are kept for its error. */
const keptLines = 20;

/** Splits the output of a build into lines, which are shown or else kept. */
export class OutputLines {
  readonly #show: ((line: string) => void) | undefined;
  #kept: string[] = [];

  constructor(show: ((line: string) => void) | undefined) {
    this.#show = show;
  }

  add(text: string): void {
    // Several builds share the terminal, so none may move its cursor.
    const lines = stripVTControlCharacters(text)
      .split(/[\r\n]+/)
      .filter((line) => line.trim() !== "");
    if (this.#show === undefined) this.#kept = [...this.#kept, ...lines].slice(-keptLines);
    else for (const line of lines) this.#show(line);
  }

  unshown(): string {
    return this.#kept.length === 0 ? "" : `\nits last lines:\n${this.#kept.join("\n")}`;
  }
}
