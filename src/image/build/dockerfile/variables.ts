import { expandArgs } from "./expand-args.ts";
import { type Instruction, splitWords } from "./instructions.ts";

/** Stands for a value that is written in a form which only buildah can read. */
const unknown = "\0";

/** The build arguments and environment variables that an instruction sees, by Docker's rules. */
export class Variables {
  readonly #given: ReadonlyMap<string, string>;
  readonly #globals: Variables | undefined;
  #arguments = new Map<string, string | undefined>();
  #env = new Map<string, string>();
  /** Both together. A variable hides an argument of its name. */
  #visible = new Map<string, string>();

  /** `given` are the values of the request. `globals` are the arguments before the first FROM. */
  constructor(given: ReadonlyMap<string, string>, globals?: Variables) {
    this.#given = given;
    this.#globals = globals;
  }

  /** The declared arguments. The value is undefined for one that is not set, or not known. */
  get arguments(): [string, string | undefined][] {
    return [...this.#arguments].map(([name, value]) => [
      name,
      value?.includes(unknown) ? undefined : value,
    ]);
  }

  /** Starts with the variables of a stage on which this one is based. */
  inherit(parent: Variables): void {
    this.#arguments = new Map(parent.#arguments);
    this.#env = new Map(parent.#env);
    this.#visible = new Map(parent.#visible);
  }

  setEnv(name: string, value: string): void {
    this.#env.set(name, value);
    this.#visible.set(name, value);
  }

  setArgument(name: string, value: string | undefined): void {
    this.#arguments.set(name, value);
    if (value !== undefined && !this.#env.has(name)) this.#visible.set(name, value);
  }

  /** Follows ARG and ENV, and ignores other instructions. */
  apply({ keyword, operands, line }: Instruction): void {
    if (keyword === "ARG") for (const word of splitWords(operands)) this.#declare(word, line);
    if (keyword !== "ENV") return;
    const isOldForm = /^[^\s=]+\s/.test(operands);
    const words = isOldForm ? [operands.replace(/\s+/, "=")] : splitWords(operands);
    // The values of one ENV do not see each other.
    const pairs = words
      .map(splitPair)
      .map(([name, value = ""]) => [name, this.#value(value, line)]);
    for (const [name = "", value = ""] of pairs) this.setEnv(name, value);
  }

  /** Throws INVALID_ARGUMENT. The result has a NUL character if a value in it is not known. */
  expand(word: string, line: number): string {
    return expandArgs(word, this.#visible, line);
  }

  #declare(word: string, line: number): void {
    const [name, preset] = splitPair(word);
    const outer = this.#globals === undefined ? undefined : this.#globals.#arguments.get(name);
    const own =
      preset === undefined ? (outer ?? this.#arguments.get(name)) : this.#value(preset, line);
    this.setArgument(name, this.#given.get(name) ?? own);
  }

  #value(word: string, line: number): string {
    try {
      return this.expand(word, line);
    } catch {
      return unknown;
    }
  }
}

/** The name of "NAME=VALUE", and the value if there is one. */
export function splitPair(word: string): [string, string | undefined] {
  const [, name = "", value] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
  return [name, value];
}
