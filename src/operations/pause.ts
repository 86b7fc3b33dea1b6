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

/** Runs `step` every `ms` milliseconds until `ended` is aborted, beside the command's own work. */
export async function repeatUntil(
  ended: AbortSignal,
  ms: number,
  step: () => Promise<void>,
): Promise<void> {
  while (await pause(ended, ms)) await step();
}

const pauseMsMax = 2_000;
const pauseToPollRatio = 4;

/**
 * Returns the sleep function for a polling loop. The delay grows with the duration of the last poll, to avoid
 * overloading a slow daemon. The function resolves with false when interrupted.
 */
export function adaptivePollDelay(
  interrupted: AbortSignal,
  delayMsMin: number,
): () => Promise<boolean> {
  let pollStartedAtMs = performance.now();
  return async () => {
    const pollMs = performance.now() - pollStartedAtMs;
    const pauseMs = Math.min(pauseMsMax, Math.max(delayMsMin, pauseToPollRatio * pollMs));
    const shouldContinue = await pause(interrupted, pauseMs);
    pollStartedAtMs = performance.now();
    return shouldContinue;
  };
}
