import { SubstitutionError, type Variables } from "./substitute.ts";

/** How many mebibytes the references to variables may insert in all. A character counts as a byte. */
const mebibytesMax = { "env file": 4, project: 32, "list of changes": 1 } as const;

/** The references to variables have inserted too much. */
export class ExpansionError extends SubstitutionError {}

/** Bounds the text that variables insert, which doubles with each line of `B=$A$A`, `C=$B$B` and so on. */
export class ExpansionLimit {
  readonly #scope: keyof typeof mebibytesMax;
  #length = 0;

  constructor(scope: keyof typeof mebibytesMax) {
    this.#scope = scope;
  }

  /** A lookup that counts its values, and throws ExpansionError above the limit. */
  counting(variables: Variables): Variables {
    const max = mebibytesMax[this.#scope];
    return (name) => {
      const value = variables(name);
      this.#length += value?.length ?? 0;
      if (!value || this.#length <= max * 2 ** 20) return value;
      throw new ExpansionError(
        `with ${name}, the variables in this ${this.#scope} expand to more than the limit of ${max} MiB; use fewer or shorter ones, or put long values into files`,
      );
    };
  }
}
