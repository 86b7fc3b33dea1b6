/** Lets a loop wait for the next event. An event that arrives while the loop works is not lost. */
export class Wakeup {
  #isSet = false;
  #resolve: (() => void) | undefined;
  #signal: AbortSignal | undefined;

  wake(): void {
    this.#isSet = true;
    this.#resolve?.();
  }

  /** Resolves at the next `wake`, immediately if there was one since the last wait, or when `signal` is aborted. */
  async wait(signal: AbortSignal): Promise<void> {
    if (!this.#isSet && !signal.aborted) {
      // A loop passes the same signal each time, and adding a listener is slow.
      if (signal !== this.#signal)
        signal.addEventListener("abort", () => this.#resolve?.(), { once: true });
      this.#signal = signal;
      await new Promise<void>((resolve) => {
        this.#resolve = resolve;
      });
      this.#resolve = undefined;
    }
    this.#isSet = false;
  }
}
