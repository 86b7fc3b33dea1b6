import { StringDecoder } from "node:string_decoder";
import { withoutColours } from "../../base/colour-codes.ts";
import { escapeOutput } from "./escape-control.ts";

const esc = "\x1b";
/** The next chunk may make a line break or a colour of this. */
const openEnd = new RegExp(`(\r|${esc}(\\[[\\d;:]{0,64}|\\()?)$`);

interface Target {
  readonly isTTY?: boolean;
  write(data: string | Uint8Array): boolean;
}

/** Writes what a container has logged. A pipe or file gets the bytes, and a terminal only text. */
export class LogOutput {
  readonly #target: Target;
  readonly #decoder = new StringDecoder();
  #held = "";

  constructor(target: Target) {
    this.#target = target;
  }

  /** False if the caller should wait for the target's "drain". */
  write(data: string | Buffer): boolean {
    if (!this.#target.isTTY) return this.#target.write(data);
    const text = this.#held + this.#decoder.write(data);
    this.#held = openEnd.exec(text)?.[0] ?? "";
    return this.#show(text.slice(0, text.length - this.#held.length));
  }

  end(): void {
    const rest = this.#held + this.#decoder.end();
    if (rest !== "") this.#show(rest);
  }

  #show(text: string): boolean {
    return this.#target.write(escapeOutput(withoutColours(text)));
  }
}
