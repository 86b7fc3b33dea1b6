import type { Assignment, Dotenv, DotenvProblem } from "../../api/syntax/variables/dotenv.ts";
import { ExpansionError, ExpansionLimit } from "../../api/syntax/variables/expansion-limit.ts";
import {
  SubstitutionError,
  substitute,
  type Variables,
} from "../../api/syntax/variables/substitute.ts";

const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t" };

/**
 * Parses an env file for `skep stack deploy`. `skep deploy` follows Compose instead, and uses this parser to find the
 * values that would change in a running stack.
 */
export function parseStackDotenv(
  text: string,
  variables: Variables,
  overrides?: Variables,
): Dotenv {
  const reader = new DotenvReader(text.replaceAll(/\r\n?/g, "\n"), variables, overrides);
  while (reader.next());
  return reader;
}

class DotenvReader implements Dotenv {
  readonly assignments: Assignment[] = [];
  readonly sourceTexts: string[] = [];
  readonly problems: DotenvProblem[] = [];
  readonly warnings: DotenvProblem[] = [];
  readonly #assigned = new Map<string, string>();
  readonly #text: string;
  readonly #variables: Variables;
  #isOverLimit = false;
  #offset = 0;
  #line = 1;

  constructor(text: string, variables: Variables, overrides?: Variables) {
    this.#text = text;
    this.#variables = new ExpansionLimit("env file").counting(
      (name) => overrides?.(name) ?? this.#assigned.get(name) ?? variables(name),
    );
  }

  /** Parses one assignment, comment or empty line. Returns false at the end of the text. */
  next(): boolean {
    if (this.#offset >= this.#text.length) return false;
    const [line, start] = [this.#line, this.#offset];
    // Matches an optional "export", the name, and the separator "=" or ": ". `[^\S\n]` is whitespace within a line.
    const [, name, separator] =
      this.#consume(
        /[^\S\n]*(?:export[^\S\n]+)?(?:([^\s=#]+(?==)|[A-Za-z_][\w.-]*)[^\S\n]*(=[^\S\n]*|:[^\S\n]+)?)?/y,
      ) ?? [];
    const value = separator === undefined ? undefined : this.#readValue(line);
    const rest = this.#restOfLine().trim();
    this.#offset += 1;
    this.#line += 1;
    if (rest !== "" && !rest.startsWith("#")) {
      this.problems.push({ line, message: "this line is not NAME=value" });
    } else if (name !== undefined) {
      if (value !== undefined) this.#assigned.set(name, value);
      this.assignments.push({ name, value, line });
      this.sourceTexts.push(this.#text.slice(start, this.#offset - 1));
    }
    return true;
  }

  #readValue(line: number): string {
    const quote = this.#text.charAt(this.#offset);
    const end = quote === "'" || quote === '"' ? this.#findClosingQuote(quote) : -1;
    // In `"a" b` the quotes are a part of the value.
    const lineEnd = /[^\S\n]*(#|\n|$)/y;
    lineEnd.lastIndex = end + 1;
    if (end < 0 || !lineEnd.test(this.#text)) {
      const startsWithHash = this.#text.startsWith("=#", this.#offset - 1);
      const message =
        "this # begins a comment, so the value is empty; put the value in quotes to keep it, as Compose does, or a blank before the #";
      if (startsWithHash) this.warnings.push({ line, message });
      // The added space makes a leading # start a comment too.
      return this.#expand(withoutComment(` ${this.#restOfLine()}`), line);
    }
    const inside = this.#text.slice(this.#offset + 1, end);
    this.#offset = end + 1;
    this.#line += inside.split("\n").length - 1;
    if (quote === "'") return inside;
    if (!inside.includes("\\")) return this.#expand(inside, line);
    const literal = decodeEscapes(inside, "$");
    return this.#expand(decodeEscapes(inside, "$$"), line, literal);
  }

  // The offset of the closing quote; -1 when the quote is not closed.
  #findClosingQuote(quote: string): number {
    if (quote === "'") return this.#text.indexOf(quote, this.#offset + 1);
    for (let index = this.#offset + 1; index < this.#text.length; index += 1) {
      if (this.#text[index] === "\\") index += 1;
      else if (this.#text[index] === quote) return index;
    }
    return -1;
  }

  // Expands the variables in `text`, or returns `literal` if that fails. The two differ in an escaped dollar sign,
  // which is "$$" in `text` and "$" in `literal`.
  #expand(text: string, line: number, literal = text): string {
    const warn = (problem: string): void => {
      const hint = "put the value in single quotes to keep every $";
      this.warnings.push({ line, message: `${problem}; ${hint}` });
    };
    if (literal.includes("$$")) warn("$$ is read as one $");
    const unsetNames = new Set<string>();
    try {
      return substitute(text, this.#variables, (_, reference) => {
        // Without braces, the "name" is usually the rest of a password, so the warning omits it.
        unsetNames.add(reference.endsWith("}") ? reference : "a $name in this value");
        return reference;
      });
    } catch (error) {
      if (!(error instanceof SubstitutionError)) throw error;
      if (error instanceof ExpansionError) {
        if (!this.#isOverLimit) this.problems.push({ line, message: error.message });
        this.#isOverLimit = true; // Later lines would only repeat it.
      } else if (error.isRequired) this.problems.push({ line, message: error.message });
      else warn("a $ here is not part of a variable name, so the value stays unchanged");
      return literal;
    } finally {
      const names = [...unsetNames].join(", ");
      if (unsetNames.size > 0) warn(`no variable is set for ${names}, so the text stays unchanged`);
    }
  }

  #restOfLine(): string {
    const end = this.#text.indexOf("\n", this.#offset);
    const rest = this.#text.slice(this.#offset, end < 0 ? undefined : end);
    this.#offset += rest.length;
    return rest;
  }

  #consume(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#offset;
    const match = pattern.exec(this.#text);
    this.#offset += match?.[0].length ?? 0;
    return match;
  }
}

function decodeEscapes(text: string, dollar: string): string {
  return text.replaceAll(/\\([\s\S])/g, (_, char: string) =>
    char === "$" ? dollar : (escapes[char] ?? char),
  );
}

function withoutComment(text: string): string {
  const comment = /\s#/.exec(text);
  return (comment === null ? text : text.slice(0, comment.index)).trim();
}
