import { type Random, randomInteger } from "../../../src/base/random.ts";

/** The kind of cluster and load that a seed creates. */
export interface SimProfile {
  readonly managers: number;
  readonly workers: number;
  readonly clients: number;
  /** The average time between faults in milliseconds. */
  readonly faultEveryMs: number;
  readonly serviceShare: number;
  readonly clientPauseMs: number;
  readonly snapshotEntries: number;
  readonly keepEntries: number;
  /** The maximum error of the managers' wall clocks. */
  readonly wallSkewMs: number;
}

/**
 * Seeds with the focus on raft have many small writes. Those with the focus on orchestration have workers and services.
 */
export function profileOf(random: Random, heaviest: boolean): SimProfile {
  const isOrchestration = random.float() < 0.35;
  const intensity = random.float();
  const managers = [1, 2, 3, 3, 3, 3, 5, 5][Math.floor(random.float() * 8)] ?? 3;
  return {
    managers: heaviest ? 5 : managers,
    workers:
      isOrchestration || heaviest ? randomInteger(random, 2, 3) : Math.floor(random.float() * 2),
    clients: isOrchestration ? 2 : randomInteger(random, 3, 5),
    faultEveryMs: heaviest ? 1_000 : 400 + 4_000 * intensity,
    serviceShare: isOrchestration ? 0.7 : heaviest ? 0.3 : 0.02,
    clientPauseMs: isOrchestration || heaviest ? 1_500 : 150,
    snapshotEntries: randomInteger(random, 10, 60),
    keepEntries: randomInteger(random, 2, 15),
    wallSkewMs: random.float() < 0.5 ? 600_000 : 0,
  };
}

/** Seeds with the focus on volumes have three workers, and few random faults, because more are aimed at the moves. */
export function volumesProfileOf(random: Random): SimProfile {
  return {
    ...profileOf(random, false),
    managers: random.float() < 0.5 ? 1 : 3,
    workers: 3,
    clients: 1,
    faultEveryMs: 8_000 + 20_000 * random.float(),
    serviceShare: 0,
    clientPauseMs: 10_000,
  };
}
