import { type Clock, sleep } from "../../base/clock.ts";

const requestCount = 20;
const intervalMs = 40;
/** Long, because a late reply from an overloaded host must count as latency, not as loss. */
const timeoutMs = 3500;
/** The size of the packets that `ping` sends. */
export const smallBytes = 84;
/** A size counts as too large when this many requests of that size are all lost. */
const triesPerSize = 3;
/** How much longer than a small request a large one may take during the search for the path MTU. */
const searchSlackMs = 200;

/** Sends one echo request. Resolves with the round-trip time in milliseconds, or undefined on timeout. */
export type Echo = (packetBytes: number, timeoutMs: number) => Promise<number | undefined>;

export interface PathMeasurement {
  readonly sent: number;
  readonly received: number;
  /** The median time of a round trip. */
  readonly latencyMs: number;
  /** The size of the largest packet that gets a reply; 0 if packet loss prevented the measurement. */
  readonly pathMtu: number;
}

/** Measures loss, latency, and whether packets of `mtu` bytes pass. Takes about a second on a healthy path. */
export async function measurePath(echo: Echo, mtu: number, clock: Clock): Promise<PathMeasurement> {
  const replies: ReturnType<Echo>[] = [];
  while (replies.length < requestCount) {
    replies.push(echo(smallBytes, timeoutMs));
    await sleep(clock, intervalMs);
  }
  const times = (await Promise.all(replies)).flatMap((ms) => ms ?? []).sort((a, b) => a - b);
  const latencyMs = times[times.length >> 1] ?? 0;
  const pathMtu = times.length < requestCount ? 0 : await findPathMtu(echo, mtu, latencyMs);
  return { sent: requestCount, received: times.length, latencyMs, pathMtu };
}

async function findPathMtu(echo: Echo, mtu: number, latencyMs: number): Promise<number> {
  const passes = async (bytes: number, waitMs: number): Promise<boolean> => {
    const tries = Array.from({ length: triesPerSize }, () => echo(bytes, waitMs));
    return (await Promise.all(tries)).some((ms) => ms !== undefined);
  };
  if (await passes(mtu, timeoutMs)) return mtu;
  // The search includes `mtu` again, in case its replies were only late.
  let [passing, failing] = [smallBytes, mtu + 1];
  while (failing - passing > 1) {
    const bytes = (passing + failing) >> 1;
    if (await passes(bytes, latencyMs + searchSlackMs)) passing = bytes;
    else failing = bytes;
  }
  return passing;
}
