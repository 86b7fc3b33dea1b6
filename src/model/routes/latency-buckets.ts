import type { Percentiles } from "../../gen/skep/Percentiles.ts";

/** Numbers of requests, by the upper end of their bucket in milliseconds. Unlike percentiles, these can be added up. */
export type LatencyBuckets = Map<number, number>;

/** The proxy waits no longer for an answer. So there are fewer than 450 buckets. */
const latencyMaxMs = 3_600_000;

/** The upper end of a latency's bucket. It is at most 5% higher, and round numbers such as 250 are ends. */
export function bucketOf(latencyMs: number): number {
  const ms = Math.min(latencyMs, latencyMaxMs);
  if (ms <= 100) return ms;
  let decade = 100;
  while (ms > 10 * decade) decade *= 10;
  const width = ms > 5 * decade ? decade / 5 : decade / (ms > 2 * decade ? 10 : 20);
  return Math.ceil(ms / width) * width;
}

export function addLatency(buckets: LatencyBuckets, ms: number, requests: number): void {
  const bucket = bucketOf(ms);
  buckets.set(bucket, (buckets.get(bucket) ?? 0) + requests);
}

/** Pure: the percentiles of all the parts' requests together; undefined if there are none. */
export function percentilesOf(parts: readonly LatencyBuckets[]): Percentiles | undefined {
  const all: LatencyBuckets = new Map();
  let total = 0;
  for (const part of parts) {
    for (const [ms, requests] of part) {
      addLatency(all, ms, requests);
      total += requests;
    }
  }
  if (total === 0) return undefined;
  const ends = Uint32Array.from(all.keys()).sort();
  const at = (percent: number): number => {
    let faster = 0;
    const end = ends.find((ms) => {
      faster += all.get(ms) ?? 0;
      return 100 * faster >= percent * total;
    });
    return end ?? latencyMaxMs;
  };
  return { p50Ms: at(50), p95Ms: at(95), p99Ms: at(99) };
}
