import type { DiskSpan } from "../../../gen/skep/DiskSpan.ts";

// The past of a disk is a list of spans, newest first, that get longer as they age. It has about 300 of them.

/** A weekly job is remembered until its next run. */
const pastMs = 8 * 86_400_000;
/** Two spans become one when they are so many times as old as they are long together. */
const agePerLength = 20;
const volumesPerSpan = 3;

/** Pure: the past with a new span. */
export function withSpan(past: readonly DiskSpan[], added: DiskSpan): DiskSpan[] {
  const spans: DiskSpan[] = [];
  let last = joined([added]);
  let ageMs = 0;
  for (const span of past) {
    if (ageMs > pastMs) break;
    if ((last.lengthMs + span.lengthMs) * agePerLength <= ageMs) {
      last = joined([last, span]);
      continue;
    }
    spans.push(last);
    ageMs += last.lengthMs;
    last = span;
  }
  spans.push(last);
  return spans;
}

/** Pure: the spans of up to `count` successive times of `partMs`, newest first. A span belongs where its middle is. */
export function partsOf(past: readonly DiskSpan[], count: number, partMs: number): DiskSpan[][] {
  const parts = Array.from({ length: count }, (): DiskSpan[] => []);
  let ageMs = 0;
  for (const span of past) {
    const part = parts[Math.floor((ageMs + span.lengthMs / 2) / partMs)];
    if (part === undefined) break;
    part.push(span);
    ageMs += span.lengthMs;
  }
  return parts;
}

/** The least use in these spans; Infinity without any. */
export function lowOf(spans: readonly DiskSpan[]): number {
  return spans.reduce((low, span) => Math.min(low, span.lowBytes), Number.POSITIVE_INFINITY);
}

/** Pure: one span for several. */
export function joined(spans: readonly DiskSpan[]): DiskSpan {
  const growth = new Map<string, number>();
  for (const [name, bytes] of spans.flatMap((span) => Object.entries(span.growth)))
    growth.set(name, (growth.get(name) ?? 0) + bytes);
  const largest = [...growth]
    .filter(([, bytes]) => bytes !== 0)
    .sort(([, a], [, b]) => Math.abs(b) - Math.abs(a));
  return {
    lengthMs: spans.reduce((sum, span) => sum + span.lengthMs, 0),
    lowBytes: lowOf(spans),
    highBytes: Math.max(...spans.map((span) => span.highBytes)),
    busyMs: spans.reduce((sum, span) => sum + span.busyMs, 0),
    busyBytes: spans.reduce((sum, span) => sum + (span.busyBytes ?? 0), 0),
    growth: Object.fromEntries(largest.slice(0, volumesPerSpan)),
  };
}

/** Pure: the most by which the use has risen and then fallen again. */
export function highestTooth(past: readonly DiskSpan[]): number {
  let low = Number.POSITIVE_INFINITY;
  const falls = past.map(({ lowBytes, highBytes }) => {
    const fall = highBytes - low;
    low = Math.min(low, lowBytes);
    return fall;
  });
  low = Number.POSITIVE_INFINITY;
  return past.reduceRight((highest, { lowBytes, highBytes }, at) => {
    const rise = highBytes - low;
    low = Math.min(low, lowBytes);
    return Math.max(highest, Math.min(rise, falls[at] ?? 0));
  }, 0);
}
