import { type Random, randomInteger } from "../../../src/base/random.ts";
import { seededRandom } from "../seeded-random.ts";

/** A service and its variables. Their names contain the seed, so that many cases fit into one project. */
export interface EnvCase {
  readonly seed: number;
  /** Whether it has a line that Compose probably refuses. */
  readonly hasMistake: boolean;
  readonly shell: Readonly<Record<string, string>>;
  /** Its lines of `.env`, and of the two files for `--env-file`. */
  readonly dotenvs: readonly string[];
  readonly envFiles: readonly { readonly text: string; readonly isRaw: boolean }[];
  readonly environment: Readonly<Record<string, string | null>>;
}

const words = [
  ..."a 1 007 true null x=y a:b #fff a#b é 日本 🐝 “q” `id` % * ; , - + ? {x} {} {{x}}".split(" "),
  ..."$$ $1 5$/ $(date) p$ss $2y$05$abc $apr1$s$H/ ^a$| postgres://u:p@db/x?a=1&b".split(" "),
  ...String.raw`C:\new\app \d+ \\ \n \t \r \b \$x \0101 \012x \u00e9 \x41`.split(" "),
  ...["two words", "a\tb", "a\u00a0b"],
];

export function drawEnvCase(seed: number): EnvCase {
  return new Drawing(seed).all();
}

class Drawing {
  readonly #seed: number;
  readonly #random: Random;
  readonly #names: string[];

  constructor(seed: number) {
    this.#seed = seed;
    this.#random = seededRandom(seed);
    this.#names = ["A", "DB_URL", "pw", "_x", "exported"].map((name) => `${name}${seed}_`);
  }

  all(): EnvCase {
    const hasMistake = this.#random.float() < 0.05;
    const envFiles = this.#some(1, 3, () =>
      this.#random.float() < 0.1
        ? { text: `# raw\n ${this.#name()}="${this.#text()}" # a \n${this.#name()}\n`, isRaw: true }
        : { text: this.#file(), isRaw: false },
    );
    if (hasMistake) envFiles.push({ text: `${this.#mistake()}\n`, isRaw: false });
    const texts = this.#some(2, 4, () => this.#text(" ", "\n", '{"a":{"b":1}}', "'", "}"));
    return {
      seed: this.#seed,
      hasMistake,
      shell: Object.fromEntries(this.#some(0, 1, () => [this.#name(), this.#one("", "sh$x")])),
      dotenvs: this.#some(3, 3, () => this.#file()),
      envFiles,
      environment: Object.fromEntries([
        ...this.#names.map((name) => [`OF_${name}`, `\${${name}-unset}`]),
        ...texts.map((text, at) => [`TEXT${at}`, text]),
        ...this.#some(0, 1, () => [this.#name(), this.#one(null, "own")]),
      ]),
    };
  }

  #file(): string {
    return this.#some(0, 5, () => `${this.#line()}\n`).join("");
  }

  #line(): string {
    if (this.#random.float() < 0.2)
      return this.#one("", " \t", "# it's a=$b", '  #"', this.#name(), `export ${this.#name()}`);
    return [
      this.#mostly("", "export ", "  ", "\t", "export\t "),
      this.#name() + this.#mostly("", ".b-c", "[0]", "é"),
      this.#mostly("=", " = ", "= ", "\t=\t", ": ", ":", " : ", "=\u00a0"),
      this.#value(),
      this.#mostly("", " ", "\t", "\u00a0", " # it's", "\t# a", "# a", "  #"),
    ].join("");
  }

  #value(): string {
    return this.#one(
      () => this.#text(" ", "it's", 'a"b"', '{"a":1}', "}"),
      () => this.#one(...words, ""),
      () => `'${this.#text(" ", " # ", "\n", '"', "\\'", '\\"')}'`,
      () => `"${this.#text(" ", " # ", "\n", "'", "\\'", '\\"', "\\\n")}"`,
    )();
  }

  #mistake(): string {
    const [name, other] = [this.#name(), this.#name()];
    const quotes = ['"open', "'open", '"a" b', '"a";', "'it''s'", "'C:\\'", `"a" ${other}=b`];
    const dollars = ["", "}", "1}", "a b}", "a:=b}", "a:-b", `${other}?}`, `${other}:?set it}`];
    return this.#one(
      `${name}=${this.#one(...quotes)}`,
      `${name}=\${${this.#one(...dollars)}`,
      this.#one("two words=1", "; a", "// a", `set ${name}=1`, `${name}:Level=1`, "[section]"),
    );
  }

  #text(...others: string[]): string {
    const parts = [
      () => this.#one(...words),
      () => this.#one("/", ...others),
      () => this.#reference(0),
    ];
    return this.#some(0, 4, () => this.#one(...parts)()).join("");
  }

  #reference(depth: number): string {
    const name = this.#name();
    if (depth > 2 || this.#random.float() < 0.5) return this.#one(`$${name}`, `\${${name}}`);
    // Compose refuses a line break in a default.
    const plain = words.filter((word) => !word.includes("\\n"));
    const word = this.#some(0, 2, () =>
      this.#random.float() < 0.3 ? this.#reference(depth + 1) : this.#one(...plain),
    );
    return `\${${name}${this.#one("-", ":-", "+", ":+")}${word.join("")}}`;
  }

  #name(): string {
    return this.#one(...this.#names);
  }

  #mostly(usual: string, ...others: string[]): string {
    return this.#random.float() < 0.7 ? usual : this.#one(...others);
  }

  #one<T>(...choices: T[]): T {
    return choices[randomInteger(this.#random, 0, choices.length - 1)] as T;
  }

  #some<T>(min: number, max: number, draw: () => T): T[] {
    return Array.from({ length: randomInteger(this.#random, min, max) }, draw);
  }
}
