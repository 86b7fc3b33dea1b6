import { expand } from "./expand.ts";
import { SubstitutionError, type Variables } from "./substitute.ts";

/** A line of an env file. `value` is undefined when the line has only a name. */
export interface Assignment {
  readonly name: string;
  readonly value: string | undefined;
  readonly line: number;
  /** Why the value may not be what its author has meant, with a way out. */
  readonly doubt?: string;
}

/** An error or warning about a line of an env file. It never quotes the line, which may have a password. */
export interface DotenvProblem {
  readonly line: number;
  readonly message: string;
}

/** The result of parsing an env file. */
export interface Dotenv {
  readonly assignments: readonly Assignment[];
  /** The text of each assignment. */
  readonly written: readonly string[];
  readonly problems: readonly DotenvProblem[];
  readonly warnings: readonly DotenvProblem[];
}

interface DotenvOptions {
  /** Whether all variables are given, so that one which is not set is empty. Otherwise its reference stays. */
  readonly knowsAll?: boolean;
  /** Whether the user would not expect that `overrides` hides a line of this name. */
  readonly isOwn?: (name: string) => boolean;
}

const escapes = new Map(
  Object.entries({ a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" }),
);
const keepDollars = "put the value in single quotes to keep every $";

/**
 * Pure: parses the `NAME=value` and `NAME: value` lines of an env file as Compose does. Text in single quotes is
 * literal but for `\'`; double quotes allow escapes and variables. Quoted values may span lines. A variable is looked up
 * in `overrides`, the lines above, and `variables`. A value that Compose refuses is taken as text, with a warning.
 */
export function parseDotenv(
  text: string,
  variables: Variables,
  overrides?: Variables,
  options: DotenvOptions = {},
): Dotenv {
  const reader = new DotenvReader(text.replaceAll(/\r\n?/g, "\n"), variables, options, overrides);
  while (reader.next());
  return reader;
}

class DotenvReader implements Dotenv {
  readonly assignments: Assignment[] = [];
  readonly written: string[] = [];
  readonly problems: DotenvProblem[] = [];
  readonly warnings: DotenvProblem[] = [];
  readonly #own = new Map<string, Assignment>();
  readonly #text: string;
  readonly #variables: Variables;
  readonly #overrides: Variables | undefined;
  readonly #options: DotenvOptions;
  /** The warnings about the present assignment. */
  readonly #remarks = new Set<string>();
  #doubt: string | undefined;
  #offset = 0;
  #line = 1;

  constructor(text: string, variables: Variables, options: DotenvOptions, overrides?: Variables) {
    this.#text = text;
    this.#variables = variables;
    this.#overrides = overrides;
    this.#options = options;
  }

  /** Parses one assignment, comment or empty line. Returns false at the end of the text. */
  next(): boolean {
    if (this.#offset >= this.#text.length) return false;
    const [line, start] = [this.#line, this.#offset];
    this.#take(/[^\S\n]*(?:export[^\S\n]+)?/y);
    const name = this.#take(/[\p{L}\p{N}_.[\]-]+(?=[\s=:#]|$)|[^\s=#]+(?==)/uy);
    if (name && this.#sees(/:[\w.:-]+=/y))
      this.#suspect("the name ends at the colon; give the file format: raw, or write NAME=value");
    const value = name && this.#take(/[^\S\n]*[=:][^\S\n]*/y) ? this.#value() : undefined;
    const endsLine = this.#sees(/[^\S\n]*(#|\n|$)/y);
    if (endsLine || value === undefined) this.#take(/[^\n]*/y);
    else this.#suspect("the value ends at its closing quote; put all of it in one pair of quotes");
    const written = this.#text.slice(start, this.#offset);
    if (!endsLine && value === undefined)
      this.problems.push({ line, message: "this line is not NAME=value" });
    else if (name) this.#add({ name, value, line }, written);
    this.#line += (written + this.#take(/\n/y)).split("\n").length - 1;
    return true;
  }

  #add(plain: Assignment, written: string): void {
    const { name, value, line } = plain;
    const assignment = this.#doubt ? { ...plain, doubt: this.#doubt } : plain;
    if (value !== undefined) this.#own.set(name, assignment);
    this.assignments.push(assignment);
    this.written.push(written);
    for (const remark of this.#remarks) this.warnings.push({ line, message: `${name}: ${remark}` });
    this.#remarks.clear();
    this.#doubt = undefined;
  }

  #value(): string {
    const quote = this.#text.charAt(this.#offset);
    if (quote !== "'" && quote !== '"') return this.#unquoted();
    const end = this.#closing(quote);
    const inside = this.#text.slice(this.#offset + 1, end);
    const isClosed = end > 0 && this.#sees(/[^\S\n]*(#|\n|$)/y, end + 1);
    // A path of Windows may end in a backslash.
    const path = isClosed ? "" : this.#take(/'[^']*'(?=[^\S\n]*(#|\n|$))/y);
    if (path) {
      this.#remarks.add("Compose takes \\' for a quote in the value; use double quotes and \\\\");
      return path.slice(1, -1);
    }
    const nextName = /[^\S\n]*[\p{L}\p{N}_.[\]-]+[^\S\n]*([=:\n]|$)/uy;
    if (!isClosed && !(end > 0 && this.#sees(nextName, end + 1))) {
      this.#remarks.add("the quotes do not enclose the whole value, so they are a part of it");
      return this.#unquoted();
    }
    this.#offset = end + 1;
    if (quote === "'") return inside.replaceAll("\\'", "'");
    return this.#filled(unescaped(inside, "$$"), unescaped(inside, "$"));
  }

  #unquoted(): string {
    const before = this.#text.charAt(this.#offset - 1);
    const [text = ""] = this.#take(/[^\n]*/y).split(" #", 1);
    if (/\s#/.test(before + text))
      this.#suspect("the # is a part of the value; move the comment away, or quote the value");
    return this.#filled(text.trimEnd());
  }

  // The offset of the closing quote; -1 when the quote is not closed.
  #closing(quote: string): number {
    for (let index = this.#offset + 1; index < this.#text.length; index += 1) {
      if (this.#text[index] === "\\") index += 1;
      else if (this.#text[index] === quote) return index;
    }
    return -1;
  }

  #filled(text: string, typed = text): string {
    if (typed.includes("$$")) this.#remarks.add(`$$ is read as one $; ${keepDollars}`);
    try {
      const value = expand(
        text,
        (name) => this.#lookUp(name),
        (_, reference) => this.#unset(reference),
      );
      if (value !== undefined) return value;
      this.#suspect(`a \${ begins no variable, so the value stays unchanged; ${keepDollars}`);
    } catch (error) {
      if (!(error instanceof SubstitutionError)) throw error;
      this.problems.push({ line: this.#line, message: error.message });
    }
    return typed;
  }

  #lookUp(name: string): string | undefined {
    const [outer, own] = [this.#overrides?.(name), this.#own.get(name)];
    if (outer === undefined || outer === own?.value) this.#doubt ??= own?.doubt;
    else if (own && this.#options.isOwn?.(name))
      this.#suspect(
        `it takes ${name} from the shell, .env or environment, and not from line ${own.line}; rename one of the two, or write the value out`,
      );
    return outer ?? own?.value ?? this.#variables(name);
  }

  #unset(reference: string): string {
    const { knowsAll } = this.#options;
    const result = `${knowsAll ? "it is left out" : "the text stays unchanged"}; ${keepDollars}`;
    if (reference.endsWith("}"))
      this.#remarks.add(`no variable is set for ${reference}, so ${result}`);
    // Without braces it is usually the rest of a password.
    else this.#suspect(`no variable is set for a $name in this value, so ${result}`);
    return knowsAll ? "" : reference;
  }

  #suspect(doubt: string): void {
    this.#doubt = doubt;
    this.#remarks.add(doubt);
  }

  #sees(pattern: RegExp, offset = this.#offset): boolean {
    pattern.lastIndex = offset;
    return pattern.test(this.#text);
  }

  #take(pattern: RegExp): string {
    const start = this.#offset;
    if (this.#sees(pattern)) this.#offset = pattern.lastIndex;
    return this.#text.slice(start, this.#offset);
  }
}

// `\0101` is an octal code. Compose drops the zero of any other `\0`.
function unescaped(text: string, dollar: string): string {
  return text.replaceAll(/\\(0[0-3][0-7]{2}|[0abfnrtv$"\\])/g, (_, code: string) => {
    if (code.length > 1) return String.fromCharCode(Number.parseInt(code, 8));
    if (code === "0") return "\\";
    return code === "$" ? dollar : (escapes.get(code) ?? code);
  });
}
