import type { Clock, Timer } from "../../../base/clock.ts";
import { invalidArgument } from "../../../base/errors.ts";
import type { ImageLogin } from "../../../gen/skep/ImageLogin.ts";
import { activeReleaseOf } from "../../../model/releases.ts";
import type { StoreView } from "../../../store/store-view.ts";

/** How long a stack's logins are retained. Extended while a deploy of the stack is in progress. */
const ttlMs = 15 * 60_000;
/** A single larger request is rejected; otherwise the stack's oldest logins are evicted. An ECR token is about 3 kB. */
const stackBytesMax = 1024 * 1024;
/** Above this, the oldest stack's logins are evicted. */
const stacksMax = 64;

export interface DelegatedLoginsDeps {
  readonly store: { view(): StoreView };
  readonly clock: Clock;
}

/**
 * Registry credentials that clients delegate for the duration of a deploy. Held only in the leader's memory (decision
 * 0037).
 */
export class DelegatedLogins {
  readonly #deps: DelegatedLoginsDeps;
  readonly #stacks = new Map<string, { logins: readonly ImageLogin[]; timer: Timer }>();

  constructor(deps: DelegatedLoginsDeps) {
    this.#deps = deps;
  }

  /** Stores the logins. Throws INVALID_ARGUMENT if they are too large. */
  delegate(stack: string, logins: readonly ImageLogin[]): void {
    if (withinSizeLimit(logins).length < logins.length)
      throw invalidArgument(`the registry logins of stack ${stack} have more than 1 MiB`);
    const references = new Set(logins.map(({ reference }) => reference));
    const earlier = this.#stacks
      .get(stack)
      ?.logins.filter((login) => !references.has(login.reference));
    this.forget(stack);
    const timer = this.#deps.clock.setTimer(ttlMs, () => {
      if (activeReleaseOf(this.#deps.store.view(), stack))
        this.delegate(stack, []); // Adds no login, but restarts the timer.
      else this.forget(stack);
    });
    this.#stacks.set(stack, { logins: withinSizeLimit([...logins, ...(earlier ?? [])]), timer });
    for (const oldest of [...this.#stacks.keys()].slice(0, -stacksMax)) this.forget(oldest);
  }

  has(stack: string): boolean {
    return this.#stacks.has(stack);
  }

  /** The login for exactly this image in this stack; "" if there is none. */
  find(stack: string, reference: string): string {
    return (
      this.#stacks.get(stack)?.logins.find((login) => login.reference === reference)
        ?.registryAuth ?? ""
    );
  }

  forget(stack: string): void {
    this.#stacks.get(stack)?.timer.cancel();
    this.#stacks.delete(stack);
  }

  stop(): void {
    for (const stack of [...this.#stacks.keys()]) this.forget(stack);
  }
}

function withinSizeLimit(logins: readonly ImageLogin[]): ImageLogin[] {
  let bytes = 0;
  return logins.filter((login) => {
    bytes += JSON.stringify(login).length;
    return bytes <= stackBytesMax;
  });
}
