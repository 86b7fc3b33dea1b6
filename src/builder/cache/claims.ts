import { untilAborted } from "../../base/async/deadline.ts";

export interface Claim {
  readonly name: string;
  /** Whether others may have a shared claim of the same name meanwhile. */
  readonly isShared: boolean;
}

/**
 * Locks on names. A caller gets all of its claims at once, and holds none while it waits, so two callers never wait for
 * each other.
 */
export class Claims {
  readonly #held = new Set<readonly Claim[]>();
  readonly #waiting = new Set<() => void>();

  /** Whether the claim could be had now. */
  isFree({ name, isShared }: Claim): boolean {
    const conflicts = (other: Claim) => other.name === name && !(isShared && other.isShared);
    return ![...this.#held].some((claims) => claims.some(conflicts));
  }

  /**
   * Runs `work` with the claims that `choose` returns. It chooses anew after each wait. `onWait` is called before the
   * first one, and `signal` only ends a wait.
   */
  async with<C extends Claim, T>(
    choose: () => readonly C[],
    { signal, onWait }: { signal: AbortSignal; onWait?: () => Promise<void> },
    work: (claims: readonly C[]) => Promise<T>,
  ): Promise<T> {
    let claims = choose();
    for (let isFirst = true; !claims.every((claim) => this.isFree(claim)); isFirst = false) {
      if (isFirst) await onWait?.();
      else await untilAborted(new Promise<void>((wake) => this.#waiting.add(wake)), signal);
      claims = choose();
    }
    this.#held.add(claims);
    try {
      return await work(claims);
    } finally {
      this.#held.delete(claims);
      for (const wake of this.#waiting) wake();
      this.#waiting.clear();
    }
  }
}
