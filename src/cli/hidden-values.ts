import { maskJson, masksOf } from "../api/syntax/variables/mask.ts";
import type { Session } from "./session.ts";

/** Redacts the values of stored stack variables that a command has read, in both its output and its error message. */
export class HiddenValues {
  #values: readonly string[] = [];
  #masks = masksOf([]);

  /** Wraps a session so that its output is redacted, and adds `hide` for registering values. */
  wrapSession(session: Session): Session {
    return {
      ...session,
      print: (text, isRaw) => session.print(this.redact(text), isRaw),
      warn: (text) => session.warn(this.redact(text)),
      hide: (values) => {
        this.#values = [...this.#values, ...values];
        this.#masks = masksOf(this.#values);
      },
      masks: {
        data: (text) => this.#masks.data(text),
        message: (text) => this.#masks.message(text),
      },
      printMasked: (text) => session.print(text),
    };
  }

  /** Redacts the registered values in a message. JSON lines stay valid even if a value is "true" or "8080". */
  redact(text: string): string {
    if (this.#values.length === 0) return text;
    const { data, message } = this.#masks;
    if (!text.startsWith('{"')) return message(text);
    try {
      return text.replace(/[^\n]+/g, (line) => JSON.stringify(maskJson(JSON.parse(line), data)));
    } catch {
      return data(text);
    }
  }
}
