import { anySignal } from "../../base/async/any-signal.ts";
import { slowdownOf } from "../../base/async/slowdown.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import type { ControlPath } from "./tunnel.ts";

/** The next path is tried when a probe has had no answer for this long. */
const headStartMs = 400;
/** The same for the relay that is in use, because a change costs the node its session. */
const relayHeadStartMs = 1_500;
/** The time for answers after the last probe has begun. */
const lastAnswerMs = 2_000;

export interface FindPathDeps {
  /** Resolves with whether the manager's daemon answers on the path; with false when the signal aborts. */
  readonly probe: (path: ControlPath, signal: AbortSignal) => Promise<boolean>;
  readonly clock: Clock;
}

/**
 * Finds the path to use instead of `current`, and prefers the direct one. A manager that is gone or slow is so on all
 * paths, and then nothing changes.
 */
export async function findPath(
  current: ControlPath,
  relays: readonly string[],
  stopped: AbortSignal,
  { probe, clock }: FindPathDeps,
): Promise<ControlPath> {
  const { manager } = current;
  const done = new AbortController();
  const signal = anySignal(stopped, done.signal);
  const pause = (ms: number) => sleep(clock, ms * slowdownOf(clock), signal).catch(() => {});
  const answers: { readonly relay: string | undefined; readonly tookMs: number }[] = [];
  let onAnswer = (): void => {};
  const answered = new Promise<void>((resolve) => {
    onAnswer = resolve;
  });
  const ask = async (relay?: string): Promise<void> => {
    const startMs = clock.monotonic();
    if (!(await probe({ manager, relay }, signal))) return;
    answers.push({ relay, tookMs: clock.monotonic() - startMs });
    onAnswer();
  };
  try {
    const probes: Promise<void>[] = [];
    for (const relay of new Set([undefined, current.relay, ...relays])) {
      if (answers.length > 0) break;
      const waitMs = relay && relay === current.relay ? relayHeadStartMs : headStartMs;
      probes.push(ask(relay));
      await Promise.race([answered, probes.at(-1), pause(waitMs)]);
    }
    await Promise.race([answered, Promise.all(probes), pause(lastAnswerMs)]);
    const [first] = answers;
    if (first === undefined) return current;
    // The manager may have started, or caught up with its work, just after the direct probe.
    if (first.relay !== undefined && current.relay === undefined)
      await Promise.race([ask(), pause(headStartMs + first.tookMs / slowdownOf(clock))]);
    return { manager, relay: answers.every(({ relay }) => relay) ? first.relay : undefined };
  } finally {
    done.abort();
  }
}
