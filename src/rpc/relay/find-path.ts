import { slowdownOf } from "../../base/async/slowdown.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import type { ControlPath } from "./tunnel.ts";

/** The next path is tried when a probe has had no answer for this long. */
const headStartMs = 400;
/** The current relay gets a longer head start, because switching paths ends the node's session. */
const relayHeadStartMs = 1_500;
/** How long to wait for responses after the last probe has started. */
const finalWaitMs = 2_000;

export interface FindPathDeps {
  /** Resolves with whether the manager's daemon answers on the path; with false when the signal aborts. */
  readonly probe: (path: ControlPath, signal: AbortSignal) => Promise<boolean>;
  readonly clock: Clock;
}

/**
 * Races staggered probes to find a working path to a manager, preferring the direct one. Returns `current` if no path
 * works, as for a manager that is down or slow.
 */
export async function findPath(
  current: ControlPath,
  relays: readonly string[],
  stopped: AbortSignal,
  { probe, clock }: FindPathDeps,
): Promise<ControlPath> {
  const { manager } = current;
  const done = new AbortController();
  const signal = AbortSignal.any([stopped, done.signal]);
  // The slowdown is a factor that lengthens the waits while this process is starved of CPU. It is normally 1.
  const delay = (ms: number) => sleep(clock, ms * slowdownOf(clock), signal).catch(() => {});
  const successes: { readonly relay: string | undefined; readonly tookMs: number }[] = [];
  const { promise: firstSuccess, resolve: onSuccess } = Promise.withResolvers<void>();
  const tryPath = async (relay?: string): Promise<void> => {
    const startMs = clock.monotonic();
    if (!(await probe({ manager, relay }, signal))) return;
    successes.push({ relay, tookMs: clock.monotonic() - startMs });
    onSuccess();
  };
  try {
    const probes: Promise<void>[] = [];
    // `undefined` is the direct path.
    for (const relay of new Set([undefined, current.relay, ...relays])) {
      if (successes.length > 0) break;
      const waitMs = relay && relay === current.relay ? relayHeadStartMs : headStartMs;
      probes.push(tryPath(relay));
      await Promise.race([firstSuccess, probes.at(-1), delay(waitMs)]);
    }
    await Promise.race([firstSuccess, Promise.all(probes), delay(finalWaitMs)]);
    const [first] = successes;
    if (first === undefined) return current;
    // Retry the direct path before switching to a relay: the manager may have started or recovered just after the first
    // probe.
    if (first.relay !== undefined && current.relay === undefined) {
      const unscaledProbeMs = first.tookMs / slowdownOf(clock); // `delay` applies the slowdown again
      await Promise.race([tryPath(), delay(headStartMs + unscaledProbeMs)]);
    }
    const worksDirectly = successes.some(({ relay }) => !relay);
    return { manager, relay: worksDirectly ? undefined : first.relay };
  } finally {
    done.abort();
  }
}
