import { maskJson, maskOf } from "../api/syntax/variables/mask.ts";
import type { Session } from "./session.ts";

/** The stored values that a command has come to know. They stay out of all that it prints, and out of its error. */
export class HiddenValues {
  #values: readonly string[] = [];
  #mask = maskOf([]);

  /** The session with `hide`. */
  guard(session: Session): Session {
    return {
      ...session,
      print: (text, isRaw) => session.print(this.shown(text), isRaw),
      warn: (text) => session.warn(this.shown(text)),
      hide: (values) => {
        this.#values = [...this.#values, ...values];
        this.#mask = maskOf(this.#values);
      },
    };
  }

  /** JSON stays valid, also if a value is "true" or "8080". */
  shown(text: string): string {
    if (this.#values.length === 0) return text;
    if (!text.startsWith('{"')) return this.#mask(text);
    try {
      return text.replace(/[^\n]+/g, (line) =>
        JSON.stringify(maskJson(JSON.parse(line), this.#mask)),
      );
    } catch {
      return this.#mask(text);
    }
  }
}
