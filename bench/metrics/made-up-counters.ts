import type { CounterReader } from "../../src/runtime/cgroups/counters.ts";

/** The counters of a simulated task, whose load rises and falls in a wave of about two minutes. */
export function madeUpCounters(): CounterReader {
  const size = 0.5 + Math.random();
  return () => {
    const seconds = performance.now() / 1_000;
    const requests = 20 * size * (seconds + 10 * Math.sin(seconds / 20));
    return {
      cpuNanos: requests * 3e6,
      memoryBytes: size * 64e6,
      receivedBytes: requests * 400,
      sentBytes: requests * 9_000,
      connections: requests,
    };
  };
}
