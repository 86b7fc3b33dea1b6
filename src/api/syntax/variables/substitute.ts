/** Looks up the value of a variable; undefined when it is not set. */
export type Variables = (name: string) => string | undefined;

/**
 * Returns the replacement for an unset variable. `reference` is its source text, such as "${A}". If `staysLiteral` is
 * true, the reference is kept and the return value is ignored.
 */
export type OnUnset = (name: string, reference: string, staysLiteral: boolean) => string;

/** A text cannot be substituted, because its syntax is invalid or a required variable is missing. */
export class SubstitutionError extends Error {
  /** True when a required variable (`${A?text}`) is not set, false for invalid syntax. */
  readonly isRequired: boolean;

  constructor(message: string, isRequired = false) {
    super(message);
    this.isRequired = isRequired;
  }

  static required(name: string, reason: string): SubstitutionError {
    const message = `required variable ${name} is missing a value${reason && `: ${reason}`}`;
    return new SubstitutionError(message, true);
  }
}

const depthMax = 20;

/**
 * Replaces `$A`, `${A}`, `${A-b}` `${A:-b}` (default), `${A?text}` `${A:?text}` (required), `${A+b}` `${A:+b}` (only
 * when set). The forms with a colon treat an empty value as unset. Defaults may contain variables. `$$` is a dollar
 * sign. `onUnset` returns the replacement of variables that are not set. Throws SubstitutionError.
 *
 * `docker stack` takes a default literally, and people put hashes of passwords there. So a default stays as it is if a
 * `$` in it begins no variable (`$2y$05$abc`), and so does a `$name` in it that is not set (`$apr1$abc`).
 */
export function substitute(
  text: string,
  variables: Variables,
  onUnset: OnUnset = () => "",
  keepsLoneDollars = false,
): string {
  return text.includes("$")
    ? new Substitution(text, variables, onUnset, keepsLoneDollars).all()
    : text;
}

class Substitution {
  readonly #text: string;
  readonly #variables: Variables;
  readonly #onUnset: OnUnset;
  readonly #keepsLoneDollars: boolean;
  #offset = 0;

  constructor(text: string, variables: Variables, onUnset: OnUnset, keepsLoneDollars: boolean) {
    this.#keepsLoneDollars = keepsLoneDollars;
    this.#text = text;
    this.#variables = variables;
    this.#onUnset = onUnset;
  }

  all(): string {
    return this.#readUntil("", true, 0);
  }

  // Reads up to `end` without consuming it: "}" inside a default, or "" for the whole text. `isUsed` is false in a
  // default that is not used.
  #readUntil(end: string, isUsed: boolean, depth: number): string {
    let result = "";
    while (this.#offset < this.#text.length) {
      const next = this.#text.charAt(this.#offset);
      if (next === end) return result;
      if (next === "$") result += this.#readVariable(isUsed, depth);
      else {
        result += next;
        this.#offset += 1;
      }
    }
    return result;
  }

  #readVariable(isUsed: boolean, depth: number): string {
    if (this.#text.startsWith("$$", this.#offset)) {
      this.#offset += 2;
      return "$";
    }
    const plain = this.#match(/\$([A-Za-z_]\w*)/y);
    if (plain !== null) {
      this.#offset += plain[0].length;
      const [reference, name = ""] = plain;
      const isInDefault = depth > 0;
      return this.#value(name, reference, isUsed, isInDefault);
    }
    // Compose takes "^a$" and "$(date)" literally.
    if (this.#keepsLoneDollars && this.#text.charAt(this.#offset + 1) !== "{") {
      this.#offset += 1;
      return "$";
    }
    const braced = this.#match(/\$\{([A-Za-z_]\w*)(:?[-?+]|\})/y);
    if (braced === null || depth > depthMax) {
      throw new SubstitutionError(
        `"${this.#text}" is not a valid variable: write \${NAME}, or $$ for a dollar sign`,
      );
    }
    const [whole, name = "", operator = ""] = braced;
    this.#offset += whole.length;
    if (operator === "}") return this.#value(name, whole, isUsed, false);
    return this.#applyOperator(name, operator, isUsed, depth);
  }

  #match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#offset;
    return pattern.exec(this.#text);
  }

  #applyOperator(name: string, operator: string, isUsed: boolean, depth: number): string {
    const value = this.#variables(name);
    const isSet = value !== undefined && !(operator.startsWith(":") && value === "");
    const action = operator.at(-1);
    const usesWord = action === "+" ? isSet : !isSet;
    const word = this.#readLiteralWord() ?? this.#readUntil("}", isUsed && usesWord, depth + 1);
    if (this.#text.charAt(this.#offset) !== "}") {
      throw new SubstitutionError(`"${this.#text}" has no closing }`);
    }
    this.#offset += 1;
    if (!isUsed) return "";
    if (action === "?" && !isSet) throw SubstitutionError.required(name, word);
    if (usesWord) return word;
    return action === "+" ? "" : (value ?? "");
  }

  // Consumes the word after an operator verbatim, if it has a `$` that begins no variable. Otherwise returns undefined.
  #readLiteralWord(): string | undefined {
    const word = this.#match(/[^}]*/y)?.[0] ?? "";
    const hasLoneDollar = /\$(?!\{?[A-Za-z_])/.test(word.replaceAll("$$", " "));
    if (!hasLoneDollar) return undefined;
    // In `${A:-${B:-$1}}` the lone `$` belongs to the inner default.
    if (/\$\{[A-Za-z_]/.test(word)) return undefined;
    this.#offset += word.length;
    return word;
  }

  #value(name: string, reference: string, isUsed: boolean, staysLiteral: boolean): string {
    const value = isUsed ? this.#variables(name) : "";
    if (value !== undefined) return value;
    const replacement = this.#onUnset(name, reference, staysLiteral);
    return staysLiteral ? reference : replacement;
  }
}
