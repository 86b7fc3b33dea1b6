import { diskFaultIn, shortagesOf } from "../model/pressure.ts";
import type { Cut } from "./broken-paths.ts";
import type { NodeInfo, NodeLoad } from "./node-info.ts";
import type { Spread } from "./spread.ts";

const faultWindowMs = 5 * 60_000;

/** From the mildest reason to the gravest. A node has "rejected" a task of the group lately for a fault of its own. */
const levels = { low: 1, cutFromSome: 2, cutFromMost: 3, rejected: 4, usedUp: 5, sickDisk: 6 };

/** How strongly a group of tasks avoids the node; 0 means not at all. */
export function avoidanceOf(info: NodeInfo, groupKey: string, nowMs: number, cut?: Cut): number {
  const shortages = shortagesOf(info.node);
  if (shortages.length === 0 && info.faultTimes.size === 0 && cut === undefined) return 0;
  if (diskFaultIn(shortages) !== undefined) return levels.sickDisk;
  if (shortages.some(({ isUsedUp }) => isUsedUp)) return levels.usedUp;
  const rejectedAtMs = info.faultTimes.get(groupKey);
  if (rejectedAtMs !== undefined && nowMs - rejectedAtMs < faultWindowMs) return levels.rejected;
  if (cut !== undefined) return cut === "most" ? levels.cutFromMost : levels.cutFromSome;
  return shortages.length > 0 ? levels.low : 0;
}

/**
 * Takes an avoided node only when no better one has room, whatever the spread preferences say. No node is ruled out,
 * because a task on a node under pressure is better than none.
 */
export class AvoidingSpread implements Spread {
  readonly #sortAgain: () => Spread;
  readonly #avoidanceOf: (load: NodeLoad) => number;
  #spread: Spread;
  #tolerated = 0;
  /** The lowest avoidance of the nodes that had room and were passed over. */
  #next = Number.POSITIVE_INFINITY;

  constructor(first: Spread, sortAgain: () => Spread, avoidanceOf: (load: NodeLoad) => number) {
    this.#spread = first;
    this.#sortAgain = sortAgain;
    this.#avoidanceOf = avoidanceOf;
  }

  take(hasRoom: (load: NodeLoad) => boolean): NodeLoad | undefined {
    const suits = (load: NodeLoad): boolean => {
      if (!hasRoom(load)) return false;
      const avoidance = this.#avoidanceOf(load);
      if (avoidance > this.#tolerated) this.#next = Math.min(this.#next, avoidance);
      return avoidance <= this.#tolerated;
    };
    for (;;) {
      const load = this.#spread.take(suits);
      if (load !== undefined || !Number.isFinite(this.#next)) return load;
      this.#tolerated = this.#next;
      this.#next = Number.POSITIVE_INFINITY;
      this.#spread = this.#sortAgain();
    }
  }
}
