import { stripVTControlCharacters } from "node:util";

/** How many trailing lines of a quiet build are buffered for its error message. */
const tailLinesMax = 20;

/** Splits build output into lines. Passes them to `show`, or buffers the tail if there is no `show`. */
export class OutputLines {
  readonly #show: ((line: string) => void) | undefined;
  #tail: string[] = [];

  constructor(show: ((line: string) => void) | undefined) {
    this.#show = show;
  }

  add(text: string): void {
    // Strip cursor control, because concurrent builds share the terminal.
    const lines = stripVTControlCharacters(text)
      .split(/[\r\n]+/)
      .filter((line) => line.trim() !== "");
    if (this.#show === undefined) this.#tail = [...this.#tail, ...lines].slice(-tailLinesMax);
    else for (const line of lines) this.#show(line);
  }

  bufferedTail(): string {
    return this.#tail.length === 0 ? "" : `\nits last lines:\n${this.#tail.join("\n")}`;
  }
}
