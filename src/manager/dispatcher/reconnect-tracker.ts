import type { Clock } from "../../base/clock.ts";

/** When this many nodes have connected for the first time within a period, more are probably about to connect. */
const busyCount = 10;
/** Each this many nodes of the cluster add a period of patience, because connections then queue and time out. */
const nodesPerPeriod = 300;

/**
 * How many further periods a new leader waits for its nodes. Their handshakes share its processor, so in a large cluster
 * it may take long until the first one is complete.
 */
export function periodsForCrowd(nodeCount: number): number {
  return Math.floor(nodeCount / nodesPerPeriod);
}

/**
 * Tracks which nodes have connected to this leader. After a change of leader, all nodes connect at about the same time.
 * While new ones keep connecting, a missing node does not count as down yet. Each node counts once, so this phase ends.
 */
export class ReconnectTracker {
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #connected = new Set<string>();
  /** When the last nodes connected for the first time, oldest first. The leader's start stands in for missing ones. */
  readonly #lastMs: number[];

  constructor(clock: Pick<Clock, "monotonic">) {
    this.#clock = clock;
    this.#lastMs = new Array<number>(busyCount).fill(clock.monotonic());
  }

  add(nodeId: string): void {
    if (this.#connected.has(nodeId)) return;
    this.#connected.add(nodeId);
    this.#lastMs.push(this.#clock.monotonic());
    this.#lastMs.shift();
  }

  /**
   * Whether a missing node may still be waiting behind others. In a cluster of many nodes, even the heartbeats of the
   * first ones wait behind the handshakes of the rest.
   */
  mayBeWaiting(nodeId: string, periodMs: number, nodeCount: number): boolean {
    const periods = periodsForCrowd(nodeCount) + (this.#connected.has(nodeId) ? 0 : 1);
    const [oldestMs = 0] = this.#lastMs;
    return this.#clock.monotonic() - oldestMs < periods * periodMs;
  }

  /** Must be called when the node was removed. */
  forget(nodeId: string): void {
    this.#connected.delete(nodeId);
  }
}
