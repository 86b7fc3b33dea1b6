import { goText } from "./values.ts";

/** The functions that put their arguments into their result, which may then have both codes and data. */
const textMakers = new Set(["print", "printf", "println", "join", "pad", "truncate"]);

/**
 * Escapes what one run of a template prints, except for the codes that its author has written, such as colours. A text
 * is the author's if it is a literal, or was made of one and of escaped data.
 */
export class ShownValues {
  readonly #escape: (text: string) => string;
  /** Only the texts that have a code. */
  readonly #own = new Set<unknown>();

  constructor(escapeText: (text: string) => string) {
    this.#escape = escapeText;
  }

  /** Notes that a value is the author's. `printf "%c[31m" 27` is another way to write a code. */
  own(value: unknown): void {
    if (typeof value !== "string") return;
    if (value.includes("%c[") || this.#escape(value) !== value) this.#own.add(value);
  }

  /** Calls the function `name`. If that mixes codes with data, the data is escaped first. */
  call(name: string, fn: (...args: unknown[]) => unknown, args: readonly unknown[]): unknown {
    if (!textMakers.has(name) || !args.some((arg) => this.#own.has(arg))) return fn(...args);
    const value = fn(...args.map((arg) => (this.#own.has(arg) ? arg : this.#escaped(arg))));
    this.own(value);
    return value;
  }

  /** The text to print. */
  text(value: unknown): string {
    return this.#own.has(value) ? goText(value) : this.#escape(goText(value));
  }

  #escaped(value: unknown): unknown {
    // Each line is escaped alone, because the function may cut a harmless "\r\n" in two.
    if (typeof value === "string") return value.split("\n").map(this.#escape).join("\n");
    if (Array.isArray(value)) return value.map((item) => this.#escaped(item));
    if (typeof value !== "object" || value === null) return value;
    return Object.fromEntries(
      Object.entries(value).map((entry) => entry.map((part) => this.#escaped(part))),
    );
  }
}
