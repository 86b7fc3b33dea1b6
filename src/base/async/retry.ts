import { type Clock, sleep } from "../clock.ts";

interface Rules {
  /** Whether another attempt may mend this error. Without it, every error counts as such. */
  readonly when?: (error: unknown, failures: number) => boolean;
  readonly attemptsMax?: number;
  /** No attempt starts after its abort, and `retry` rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
  /** Called and awaited before each pause. An error that it throws ends the attempts. */
  readonly onRetry?: (error: unknown, failures: number) => unknown;
}

interface Pace {
  readonly clock: Clock;
  readonly pauseMs: number | ((failures: number) => number);
  /** An attempt that fails this long after the start of the first is the last. */
  readonly timeoutMs?: number;
}

/**
 * Calls `work` until it succeeds, or throws its last error at a limit. Attempts count from 1. Without a clock, they
 * follow each other at once.
 */
export async function retry<T>(
  work: (attempt: number) => Promise<T>,
  options: Rules & (Pace | { readonly [key in keyof Pace]?: never }),
): Promise<T> {
  const { when, attemptsMax = Infinity, timeoutMs = Infinity, clock, pauseMs, signal } = options;
  const nowMs = () => clock?.monotonic() ?? 0;
  const untilMs = nowMs() + timeoutMs;
  for (let attempt = 1; ; attempt += 1) {
    signal?.throwIfAborted();
    try {
      return await work(attempt);
    } catch (error) {
      if (when?.(error, attempt) === false || attempt >= attemptsMax || nowMs() >= untilMs)
        throw error;
      await options.onRetry?.(error, attempt);
    }
    if (clock) await sleep(clock, typeof pauseMs === "number" ? pauseMs : pauseMs(attempt), signal);
  }
}
