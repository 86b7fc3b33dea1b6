import { StringDecoder } from "node:string_decoder";
import { splitAtColours } from "../../base/colour-codes.ts";
import { escapeOutput } from "../../client/text/escape-control.ts";
import { harmlessStyles } from "./harmless-styles.ts";

const esc = "\x1b";
/** A trailing CR or partial escape sequence, which the next chunk may complete. */
const incompleteTail = new RegExp(`(\r|${esc}(\\[[\\d;:]{0,64}|\\()?)$`);

interface Target {
  readonly isTTY?: boolean;
  write(data: string | Uint8Array): boolean;
}

/** Writes container logs. Pipes and files get the raw bytes; terminals get only text and harmless styles. */
export class LogOutput {
  readonly #target: Target;
  readonly #decoder = new StringDecoder();
  #pending = "";
  #isStyled = false;

  constructor(target: Target) {
    this.#target = target;
  }

  /** False if the caller should wait for the target's "drain". */
  write(data: string | Buffer): boolean {
    if (!this.#target.isTTY) return this.#target.write(data);
    const text = this.#pending + this.#decoder.write(data);
    this.#pending = incompleteTail.exec(text)?.[0] ?? "";
    return this.#show(text.slice(0, text.length - this.#pending.length));
  }

  end(): void {
    const rest = this.#pending + this.#decoder.end();
    if (rest !== "") this.#show(rest);
    if (this.#isStyled) this.#target.write(this.#style("0"));
  }

  #show(text: string): boolean {
    // The parts alternate between text and the parameters of a style (SGR) sequence.
    const parts = splitAtColours(text).map((part, index) => {
      if (part === undefined) return "";
      if (index % 2 === 1) return this.#style(part);
      const safe = escapeOutput(part);
      // Reset styles at the end of the line, because the next line may be from another task.
      return this.#isStyled ? safe.replace(/\r?\n/, (end) => this.#style("0") + end) : safe;
    });
    return this.#target.write(parts.join(""));
  }

  /** The escape sequence for the harmless ones among these SGR parameters. "0" resets all styles. */
  #style(parameters: string): string {
    const styles = harmlessStyles(parameters);
    if (styles.length === 0) return "";
    this.#isStyled = styles.at(-1) !== "0";
    return `${esc}[${styles.join(";")}m`;
  }
}
