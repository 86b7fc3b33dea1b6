import type { Random } from "../../../src/base/random.ts";
import type { HistoryCheck } from "./check-history.ts";
import type { Machines } from "./machines.ts";
import type { Witness } from "./witness.ts";

/** Longer than the leader's roll call, and than the time until a silent node is down. */
export const noticeMs = 20_000;

export type Role = "a worker" | "one of the managers" | "the only manager";

/** What a clone or a snapshot is played with. */
export interface CopyScene {
  readonly witness: Witness;
  readonly machines: Machines;
  readonly check: HistoryCheck;
  readonly random: Random;
  chance(share: number): boolean;
  /** Lets a random time pass. */
  wait(maxMs: number): Promise<void>;
  /** Lets the user deploy between `min` and `max` times, with a few seconds after each. */
  deploy(min: number, max: number): Promise<void>;
}
