import type { Random } from "../random.ts";

export interface BackoffRange {
  readonly initialMs: number;
  readonly maxMs: number;
}

/**
 * Pure: the pause after this many failures in a row. It is `initialMs` after the first, and doubles with each further
 * one. A random `jitter` between 0 and 1 chooses a pause between half of that and all of it.
 */
export function backoffMs(
  { initialMs, maxMs }: BackoffRange,
  failures: number,
  jitter = 1,
): number {
  const stepMs = Math.min(initialMs * 2 ** Math.min(failures - 1, 64), maxMs);
  return stepMs / 2 + jitter * (stepMs / 2);
}

export interface BackoffOptions extends BackoffRange {
  readonly random: Random;
}

/** Counts the failures for `backoffMs`, and draws its jitter. */
export class Backoff {
  readonly #options: BackoffOptions;
  #failures = 0;

  constructor(options: BackoffOptions) {
    this.#options = options;
  }

  /** The delay before the next attempt, in milliseconds. */
  nextMs(): number {
    this.#failures += 1;
    return backoffMs(this.#options, this.#failures, this.#options.random.float());
  }

  reset(): void {
    this.#failures = 0;
  }
}
