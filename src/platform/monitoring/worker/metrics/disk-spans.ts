import type { DiskSpan } from "../../../../gen/skep/DiskSpan.ts";

// A disk's usage history is a list of about 300 time spans, newest first. Older spans are merged into longer ones.

/** Eight days, so that a weekly job is still in the history at its next run. */
const historyMs = 8 * 86_400_000;
/** Two spans are merged once their age is this many times their combined length. */
const agePerLength = 20;
const volumesPerSpan = 3;

/** Prepends a span to the history, and merges or drops old spans. */
export function withSpan(history: readonly DiskSpan[], added: DiskSpan): DiskSpan[] {
  const spans: DiskSpan[] = [];
  let last = mergeSpans([added]);
  let ageMs = 0;
  for (const span of history) {
    if (ageMs > historyMs) break;
    if ((last.lengthMs + span.lengthMs) * agePerLength <= ageMs) {
      last = mergeSpans([last, span]);
      continue;
    }
    spans.push(last);
    ageMs += last.lengthMs;
    last = span;
  }
  spans.push(last);
  return spans;
}

/** Groups the history into `count` buckets of `bucketMs` each, newest first, by the midpoint of each span. */
export function bucketSpans(
  history: readonly DiskSpan[],
  count: number,
  bucketMs: number,
): DiskSpan[][] {
  const buckets = Array.from({ length: count }, (): DiskSpan[] => []);
  let ageMs = 0;
  for (const span of history) {
    const bucket = buckets[Math.floor((ageMs + span.lengthMs / 2) / bucketMs)];
    if (bucket === undefined) break;
    bucket.push(span);
    ageMs += span.lengthMs;
  }
  return buckets;
}

/** The lowest usage in these spans; Infinity if there are none. */
export function lowestUsage(spans: readonly DiskSpan[]): number {
  return spans.reduce((low, span) => Math.min(low, span.lowBytes), Number.POSITIVE_INFINITY);
}

/** Merges spans into one, keeping only the volumes whose size changed most. */
export function mergeSpans(spans: readonly DiskSpan[]): DiskSpan {
  const growth = new Map<string, number>();
  for (const [name, bytes] of spans.flatMap((span) => Object.entries(span.growth)))
    growth.set(name, (growth.get(name) ?? 0) + bytes);
  const largest = [...growth]
    .filter(([, bytes]) => bytes !== 0)
    .sort(([, a], [, b]) => Math.abs(b) - Math.abs(a));
  return {
    lengthMs: spans.reduce((sum, span) => sum + span.lengthMs, 0),
    lowBytes: lowestUsage(spans),
    highBytes: Math.max(...spans.map((span) => span.highBytes)),
    busyMs: spans.reduce((sum, span) => sum + span.busyMs, 0),
    busyBytes: spans.reduce((sum, span) => sum + (span.busyBytes ?? 0), 0),
    growth: Object.fromEntries(largest.slice(0, volumesPerSpan)),
  };
}

/** The height of the largest spike: usage that rose and later fell again. */
export function largestSpike(history: readonly DiskSpan[]): number {
  // For each span: how far usage has fallen from its peak since.
  let lowestSince = Number.POSITIVE_INFINITY;
  const falls = history.map(({ lowBytes, highBytes }) => {
    const fall = highBytes - lowestSince;
    lowestSince = Math.min(lowestSince, lowBytes);
    return fall;
  });
  // Now oldest first: how far usage had risen to that peak. The spike is the smaller of rise and fall.
  let lowestBefore = Number.POSITIVE_INFINITY;
  return history.reduceRight((highest, { lowBytes, highBytes }, at) => {
    const rise = highBytes - lowestBefore;
    lowestBefore = Math.min(lowestBefore, lowBytes);
    return Math.max(highest, Math.min(rise, falls[at] ?? 0));
  }, 0);
}
