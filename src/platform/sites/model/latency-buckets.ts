import type { Percentiles } from "../../../gen/skep/Percentiles.ts";

/**
 * A latency histogram: request counts by bucket upper bound in milliseconds. Unlike percentiles, histograms can be
 * merged.
 */
export type LatencyBuckets = Map<number, number>;

/** The proxy's response timeout. It bounds the histogram to fewer than 450 buckets. */
const latencyMaxMs = 3_600_000;

/** The upper bound of a latency's bucket, at most 5% above the latency. Round numbers such as 250 are bounds. */
export function bucketOf(latencyMs: number): number {
  const ms = Math.min(latencyMs, latencyMaxMs);
  if (ms <= 100) return ms;
  let decade = 100;
  while (ms > 10 * decade) decade *= 10;
  let width = decade / 20;
  if (ms > 5 * decade) width = decade / 5;
  else if (ms > 2 * decade) width = decade / 10;
  return Math.ceil(ms / width) * width;
}

export function addLatency(buckets: LatencyBuckets, ms: number, requests: number): void {
  const bucket = bucketOf(ms);
  buckets.set(bucket, (buckets.get(bucket) ?? 0) + requests);
}

/** The percentiles of the merged histograms; undefined if they are empty. */
export function percentilesOf(parts: readonly LatencyBuckets[]): Percentiles | undefined {
  const merged: LatencyBuckets = new Map();
  let total = 0;
  for (const part of parts) {
    for (const [ms, requests] of part) {
      addLatency(merged, ms, requests);
      total += requests;
    }
  }
  if (total === 0) return undefined;
  const bounds = Uint32Array.from(merged.keys()).sort();
  const percentile = (percent: number): number => {
    let cumulative = 0;
    const bound = bounds.find((ms) => {
      cumulative += merged.get(ms) ?? 0;
      return 100 * cumulative >= percent * total;
    });
    return bound ?? latencyMaxMs;
  };
  return { p50Ms: percentile(50), p95Ms: percentile(95), p99Ms: percentile(99) };
}
