/** A timer of a Clock. */
export interface Timer {
  cancel(): void;
}

/** The injectable time source. Only `daemon/` reads the time any other way. Tests and simulations pass a fake clock. */
export interface Clock {
  /** The wall clock in milliseconds since 1970, which may jump. */
  now(): number;
  /** A monotonic clock in milliseconds. Only differences between two values are meaningful. */
  monotonic(): number;
  /**
   * Calls `fn` once after at least `delayMs` of monotonic time, which ignores steps of the wall clock and stands still
   * during a suspend. To wait for a date, use `clock-steps.ts`. A pending timer does not keep the process alive.
   */
  setTimer(delayMs: number, fn: () => void): Timer;
  /** The total time that this process has spent runnable but waiting for a CPU. */
  starvedMs?(): number;
  /**
   * An integer factor for scaling timeouts. Normally 1; higher while this process is almost constantly starved of CPU.
   */
  slowdown?(): number;
}

/** The clock of the system. */
export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  setTimer(delayMs, fn) {
    // Node fires immediately for a delay above 2^31 - 1 ms.
    const timeout = setTimeout(fn, Math.min(Math.max(0, delayMs), 2 ** 31 - 1));
    timeout.unref();
    return { cancel: () => clearTimeout(timeout) };
  },
};

/** Resolves after `delayMs`; rejects with the signal's reason when aborted first. */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) {
      reject(signal.reason);
      return;
    }
    const onAbort = () => {
      timer.cancel();
      reject(signal?.reason);
    };
    const timer = clock.setTimer(delayMs, () => {
      signal?.removeEventListener("abort", onAbort);
      resolve();
    });
    signal?.addEventListener("abort", onAbort, { once: true });
  });
}
