import { expand } from "./expand.ts";
import { ExpansionError, ExpansionLimit } from "./expansion-limit.ts";
import { SubstitutionError, type Variables } from "./substitute.ts";

/** A line of an env file. `value` is undefined when the line has only a name. */
export interface Assignment {
  readonly name: string;
  readonly value: string | undefined;
  readonly line: number;
  /** Explains why the value may not be what the author intended, and how to fix the line. */
  readonly caveat?: string;
}

/** An error or warning about a line of an env file. It never quotes the line, which may have a password. */
export interface DotenvProblem {
  readonly line: number;
  readonly message: string;
}

/** The result of parsing an env file. */
export interface Dotenv {
  readonly assignments: readonly Assignment[];
  /** The source text of each assignment. */
  readonly sourceTexts: readonly string[];
  readonly problems: readonly DotenvProblem[];
  readonly warnings: readonly DotenvProblem[];
}

interface DotenvOptions {
  /** If true, a reference to an unset variable expands to "". Otherwise the reference is left as written. */
  readonly unsetIsEmpty?: boolean;
  /** Whether to warn when a value from `overrides` shadows an earlier line that sets this name. */
  readonly warnsIfShadowed?: (name: string) => boolean;
}

const escapes = new Map(
  Object.entries({ a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" }),
);
const keepDollars = "put the value in single quotes to keep every $";

// The reader's patterns are sticky (/y), so they match only at a given offset. `[^\S\n]` is whitespace within a line.
const indentAndExport = /[^\S\n]*(?:export[^\S\n]+)?/y;
const separator = /[^\S\n]*[=:][^\S\n]*/y;
const commentOrLineEnd = /[^\S\n]*(#|\n|$)/y;
const restOfLine = /[^\n]*/y;
const nextAssignment = /[^\S\n]*[\p{L}\p{N}_.[\]-]+[^\S\n]*([=:\n]|$)/uy;

/**
 * Parses the `NAME=value` and `NAME: value` lines of an env file as Compose does. Text in single quotes is literal
 * except for `\'`; double quotes allow escapes and variables. Quoted values may span lines. Variables are looked up in
 * `overrides`, then in earlier lines, then in `variables`. A value that Compose rejects is taken literally, with a
 * warning.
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
  readonly sourceTexts: string[] = [];
  readonly problems: DotenvProblem[] = [];
  readonly warnings: DotenvProblem[] = [];
  readonly #assigned = new Map<string, Assignment>();
  readonly #text: string;
  readonly #variables: Variables;
  readonly #overrides: Variables | undefined;
  readonly #options: DotenvOptions;
  /** The warnings about the current assignment. */
  readonly #pendingWarnings = new Set<string>();
  readonly #countedLookUp = new ExpansionLimit("env file").counting((name) => this.#lookUp(name));
  #isOverLimit = false;
  #caveat: string | undefined;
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
    this.#consume(indentAndExport);
    // A name is a run of letters, digits and `_.[]-`, or else any word directly before "=".
    const name = this.#consume(/[\p{L}\p{N}_.[\]-]+(?=[\s=:#]|$)|[^\s=#]+(?==)/uy);
    if (name && this.#matches(/:[\w.:-]+=/y))
      this.#addCaveat("the name ends at the colon; give the file format: raw, or write NAME=value");
    const value = name && this.#consume(separator) ? this.#readValue() : undefined;
    const endsLine = this.#matches(commentOrLineEnd);
    // Text after a closing quote is left for the next call, which parses it as another assignment.
    if (endsLine || value === undefined) this.#consume(restOfLine);
    else
      this.#addCaveat("the value ends at its closing quote; put all of it in one pair of quotes");
    const sourceText = this.#text.slice(start, this.#offset);
    if (!endsLine && value === undefined)
      this.problems.push({ line, message: "this line is not NAME=value" });
    else if (name) this.#add({ name, value, line }, sourceText);
    const consumed = sourceText + this.#consume(/\n/y);
    this.#line += consumed.split("\n").length - 1;
    return true;
  }

  #add(plain: Assignment, sourceText: string): void {
    const { name, value, line } = plain;
    const assignment = this.#caveat ? { ...plain, caveat: this.#caveat } : plain;
    if (value !== undefined) this.#assigned.set(name, assignment);
    this.assignments.push(assignment);
    this.sourceTexts.push(sourceText);
    for (const warning of this.#pendingWarnings)
      this.warnings.push({ line, message: `${name}: ${warning}` });
    this.#pendingWarnings.clear();
    this.#caveat = undefined;
  }

  #readValue(): string {
    const quote = this.#text.charAt(this.#offset);
    if (quote !== "'" && quote !== '"') return this.#readUnquoted();
    const end = this.#findClosingQuote(quote);
    const inside = this.#text.slice(this.#offset + 1, end);
    const quoteEndsLine = end > 0 && this.#matches(commentOrLineEnd, end + 1);
    // A Windows path may end in a backslash, which looks like an escaped closing quote.
    const path = quoteEndsLine ? "" : this.#consume(/'[^']*'(?=[^\S\n]*(#|\n|$))/y);
    if (path) {
      this.#pendingWarnings.add(
        "Compose takes \\' for a quote in the value; use double quotes and \\\\",
      );
      return path.slice(1, -1);
    }
    const isFollowedByAssignment = end > 0 && this.#matches(nextAssignment, end + 1);
    if (!quoteEndsLine && !isFollowedByAssignment) {
      this.#pendingWarnings.add(
        "the quotes do not enclose the whole value, so they are a part of it",
      );
      return this.#readUnquoted();
    }
    this.#offset = end + 1;
    if (quote === "'") return inside.replaceAll("\\'", "'");
    return this.#expand(decodeEscapes(inside, "$$"), decodeEscapes(inside, "$"));
  }

  #readUnquoted(): string {
    const before = this.#text.charAt(this.#offset - 1);
    const [text = ""] = this.#consume(restOfLine).split(" #", 1);
    // A # after a tab, or at the start of the value, looks like a comment but is not one.
    if (/\s#/.test(before + text))
      this.#addCaveat("the # is a part of the value; move the comment away, or quote the value");
    return this.#expand(text.trimEnd());
  }

  // The offset of the closing quote; -1 when the quote is not closed.
  #findClosingQuote(quote: string): number {
    for (let index = this.#offset + 1; index < this.#text.length; index += 1) {
      if (this.#text[index] === "\\") index += 1;
      else if (this.#text[index] === quote) return index;
    }
    return -1;
  }

  // Expands the variables in `text`, or returns `literal` if that fails. The two differ in an escaped dollar sign,
  // which is "$$" in `text` and "$" in `literal`.
  #expand(text: string, literal = text): string {
    if (literal.includes("$$")) this.#pendingWarnings.add(`$$ is read as one $; ${keepDollars}`);
    try {
      const value = expand(text, this.#countedLookUp, (_, reference) =>
        this.#replaceUnset(reference),
      );
      if (value !== undefined) return value;
      this.#addCaveat(`a \${ begins no variable, so the value stays unchanged; ${keepDollars}`);
    } catch (error) {
      if (!(error instanceof SubstitutionError)) throw error;
      if (!this.#isOverLimit) this.problems.push({ line: this.#line, message: error.message });
      this.#isOverLimit ||= error instanceof ExpansionError; // Later lines would only repeat it.
    }
    return literal;
  }

  #lookUp(name: string): string | undefined {
    const [override, earlier] = [this.#overrides?.(name), this.#assigned.get(name)];
    // A value that uses an earlier line inherits that line's caveat.
    if (override === undefined || override === earlier?.value) this.#caveat ??= earlier?.caveat;
    else if (earlier && this.#options.warnsIfShadowed?.(name))
      this.#addCaveat(
        `it takes ${name} from the shell, .env or environment, and not from line ${earlier.line}; rename one of the two, or write the value out`,
      );
    return override ?? earlier?.value ?? this.#variables(name);
  }

  #replaceUnset(reference: string): string {
    const { unsetIsEmpty } = this.#options;
    const result = `${unsetIsEmpty ? "it is left out" : "the text stays unchanged"}; ${keepDollars}`;
    if (reference.endsWith("}"))
      this.#pendingWarnings.add(`no variable is set for ${reference}, so ${result}`);
    // Without braces, the "name" is usually the rest of a password, so the message omits it.
    else this.#addCaveat(`no variable is set for a $name in this value, so ${result}`);
    return unsetIsEmpty ? "" : reference;
  }

  #addCaveat(caveat: string): void {
    this.#caveat = caveat;
    this.#pendingWarnings.add(caveat);
  }

  #matches(pattern: RegExp, offset = this.#offset): boolean {
    pattern.lastIndex = offset;
    return pattern.test(this.#text);
  }

  #consume(pattern: RegExp): string {
    const start = this.#offset;
    if (this.#matches(pattern)) this.#offset = pattern.lastIndex;
    return this.#text.slice(start, this.#offset);
  }
}

// `\$` becomes `dollar`. `\0101` is an octal code. Compose drops the zero of any other `\0`.
function decodeEscapes(text: string, dollar: string): string {
  return text.replaceAll(/\\(0[0-3][0-7]{2}|[0abfnrtv$"\\])/g, (_, code: string) => {
    if (code.length > 1) return String.fromCharCode(Number.parseInt(code, 8));
    if (code === "0") return "\\";
    return code === "$" ? dollar : (escapes.get(code) ?? code);
  });
}
