const pauseMinMs = 25;
/** Benchmarks and the demo measure how long a wait takes. Tests do not, and leave the processor to other tests. */
const pauseMaxMs = "describe" in globalThis ? 400 : pauseMinMs;

/**
 * Waits in real time until `check` returns a truthy value, and returns that. Fails with `what` after `timeoutMs`.
 * Without `pollMs`, the pause between checks grows with the wait. For integration tests only.
 */
export async function until<T>(
  what: string,
  timeoutMs: number,
  check: () => Promise<T | undefined | false | null> | T | undefined | false | null,
  pollMs?: number,
): Promise<T> {
  const startMs = performance.now();
  for (;;) {
    const found = await check();
    if (found) return found;
    const waitedMs = performance.now() - startMs;
    if (waitedMs > timeoutMs) throw new Error(`${what}: not within ${timeoutMs} ms`);
    const pauseMs = pollMs ?? Math.min(pauseMaxMs, Math.max(pauseMinMs, waitedMs / 10));
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}
