import { nodePairKey, type Pair, pathKey } from "./plan-probes.ts";
import { type Attempt, faultKey, symptomsOf } from "./suspects.ts";

// Probes run in rounds that grow like TCP's slow start. All at once, they can overflow a socket of wireguard-go, or
// take more CPU time than the hosts have, and so cause the loss and latency that they measure.

/** So many probes send 800 requests per second in the whole cluster, which is taken to overload nothing. */
export const quietSize = 32;
const growthFactor = 4;
const roundSizeMax = 512;
/** Round trips that grow by this much show that queues are filling, so the rounds stop growing (as in HyStart). */
const queueingMs = 16;

export interface Pace {
  /** The size of the next round that is not a confirmation. */
  readonly window: number;
  /** False after the first sign of overload. */
  readonly mayGrow: boolean;
  /** The median round trip of the first round. */
  readonly baseLatencyMs?: number;
  /** The size of the last round; 0 if that was a confirmation. */
  readonly lastSize: number;
}

export interface Round {
  readonly pairs: readonly Pair[];
  /** Set for a confirmation, which repeats a sample of so many suspects while no other probe runs. */
  readonly sampledFrom?: number;
}

export const firstPace: Pace = { window: quietSize, mayGrow: true, lastSize: 0 };

/**
 * Orders the probes for a check that may run out of time. Each path gets one before any gets a second. Two nodes get
 * theirs together, and that of the hosts last, because a firewall's silence alone would look like a broken path.
 */
export function inOrderOfValue(pairs: readonly Pair[]): Pair[] {
  const hostsLast = pairs.toSorted((a, b) => Number(!a.from.network) - Number(!b.from.network));
  return firstOfEachFirst([...Map.groupBy(hostsLast, nodePairKey).values()].flat(), pathKey);
}

/** Chooses the probes to run next, out of those that have not run yet and the suspects. None when all is done. */
export function nextRound(
  { window, lastSize }: Pace,
  waiting: readonly Pair[],
  suspects: readonly Attempt[],
): Round {
  // Those of a round that has overloaded the cluster simply run again.
  const repeats = suspects.filter(({ roundSize }) => roundSize > window).map(({ pair }) => pair);
  const unexplained = suspects.filter(({ roundSize }) => roundSize <= window);
  const pairs = [...repeats, ...waiting].slice(0, window);
  // A few suspects can wait for others, but a node that is silent would delay each round.
  const isUrgent = unexplained.length > quietSize || unexplained.some(({ result }) => !result);
  if (pairs.length > 0 && !(isUrgent && lastSize > quietSize)) return { pairs };
  // The largest round is the likeliest to have overloaded the cluster.
  const sorted = unexplained.toSorted((a, b) => b.roundSize - a.roundSize);
  const sample = firstOfEachFirst(sorted, faultKey).slice(0, quietSize);
  return { pairs: sample.map(({ pair }) => pair), sampledFrom: unexplained.length };
}

/** The pace after a round with these attempts. */
export function nextPace(pace: Pace, { sampledFrom }: Round, attempts: readonly Attempt[]): Pace {
  if (sampledFrom === undefined) {
    const latencyMs = medianLatencyMs(attempts);
    const { baseLatencyMs = latencyMs } = pace;
    const mayGrow = pace.mayGrow && latencyMs < baseLatencyMs + queueingMs;
    const window = Math.min(mayGrow ? pace.window * growthFactor : pace.window, roundSizeMax);
    return { window, mayGrow, baseLatencyMs, lastSize: attempts.length };
  }
  const recovered = attempts.filter((attempt) => symptomsOf(attempt) === "").length;
  // A few probes that recover may also have met rare loss.
  const wasOverload =
    pace.lastSize > quietSize && sampledFrom > quietSize && recovered > attempts.length / 2;
  if (!wasOverload) return { ...pace, lastSize: 0 };
  const window = Math.max(Math.floor(pace.lastSize / growthFactor), quietSize);
  return { window, mayGrow: false, lastSize: 0 };
}

function medianLatencyMs(attempts: readonly Attempt[]): number {
  const times = attempts.flatMap(({ result }) => (result?.received ? result.latencyMs : []));
  return times.sort((a, b) => a - b)[times.length >> 1] ?? 0;
}

/** Moves the first item with each key ahead of all second ones, those ahead of all third ones, and so on. */
function firstOfEachFirst<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  const counts = new Map<string, number>();
  const ranked = items.map((item) => {
    const rank = counts.get(keyOf(item)) ?? 0;
    counts.set(keyOf(item), rank + 1);
    return { item, rank };
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}
