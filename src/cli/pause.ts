/** Waits for `ms` milliseconds. Resolves with false when `interrupted` is aborted before. */
export function pause(interrupted: AbortSignal, ms: number): Promise<boolean> {
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      interrupted.removeEventListener("abort", done);
      resolve(!interrupted.aborted);
    };
    const timer = setTimeout(done, interrupted.aborted ? 0 : ms);
    interrupted.addEventListener("abort", done, { once: true });
  });
}

const pauseMsMax = 2_000;

/**
 * Returns the pause of a loop that asks the daemon until something is done. A slow daemon is asked less often, so that it
 * has time for the work.
 */
export function pacedPause(interrupted: AbortSignal, leastMs: number): () => Promise<boolean> {
  let askedAtMs = performance.now();
  return async () => {
    const pauseMs = Math.min(pauseMsMax, Math.max(leastMs, 4 * (performance.now() - askedAtMs)));
    const goesOn = await pause(interrupted, pauseMs);
    askedAtMs = performance.now();
    return goesOn;
  };
}
