import type { Usage } from "../../../src/gen/skep/Usage.ts";

/** The network rates of a task in the host's network. */
export const unknownRates = {
  receivedBytesPerSecond: Number.NaN,
  sentBytesPerSecond: Number.NaN,
  connectionsPerSecond: Number.NaN,
};

export function aUsage(given: Partial<Usage> = {}): Usage {
  return {
    cpus: 0.5,
    memoryBytes: 2 ** 20,
    receivedBytesPerSecond: 1_000,
    sentBytesPerSecond: 2_000,
    connectionsPerSecond: 3,
    ...given,
  };
}
