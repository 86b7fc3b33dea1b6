import { ClusterError } from "../errors.ts";
import { sizeOf } from "./values.ts";

/** So many characters that are parsed, or that a function takes, count as one step. */
const charactersPerStep = 8;

/** How much all templates that share a budget may do together. */
export interface TemplateLimits {
  /** A step is one action, value or item of a list, and takes well under a microsecond. */
  readonly steps: number;
  /** Of the output, and of all texts that functions make. */
  readonly characters: number;
}

class OverBudget extends ClusterError {
  constructor(reason: string) {
    super("INVALID_ARGUMENT", `template: ${reason}`);
  }
}

/** Whether an error or its cause says that a budget is used up. */
export function isOverBudget(error: unknown): boolean {
  return error instanceof OverBudget || (error instanceof Error && isOverBudget(error.cause));
}

/** Counts the work and output of templates. Its methods throw INVALID_ARGUMENT at a limit. */
export class Budget {
  readonly #limits: TemplateLimits;
  readonly #whole: Budget | undefined;
  #steps = 0;
  #characters = 0;

  /** What this budget pays for is also taken from `whole`. */
  constructor(limits: TemplateLimits, whole?: Budget) {
    this.#limits = limits;
    this.#whole = whole;
  }

  work(steps: number): void {
    this.#steps += steps;
    if (this.#steps > this.#limits.steps) {
      throw new OverBudget(`it does not come to an end within ${this.#limits.steps} steps`);
    }
    this.#whole?.work(steps);
  }

  /** Counts the work of going through a value with all its items. */
  read(value: unknown): void {
    const { items, characters } = sizeOf(value);
    this.work(items + characters / charactersPerStep);
  }

  /** Counts a text that was made. */
  write(length: number): void {
    this.checkRoom(length);
    this.#characters += length;
    this.#whole?.write(length);
  }

  /** To be called before a text is made that may be much longer than its parts. */
  checkRoom(length: number): void {
    if (this.#characters + length > this.#limits.characters) {
      throw new OverBudget(`it makes more than ${this.#limits.characters} characters of text`);
    }
  }
}
