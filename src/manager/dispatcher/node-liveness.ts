import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { clusterSettingsOf } from "../../model/defaults.ts";
import { isAhead } from "../../model/node-history.ts";
import type { Store } from "../../store/store.ts";
import { changeNode } from "../common/change-node.ts";
import { graceFactor, Heartbeats, unknownGraceFactor } from "./heartbeats.ts";
import type { MissingHosts } from "./hosts/missing-hosts.ts";
import { afterMissedHeartbeats } from "./node-states.ts";
import { extraPeriodsForClusterSize, ReconnectTracker } from "./reconnect-tracker.ts";

export interface NodeLivenessDeps {
  readonly store: Store;
  /** Called before a node is marked as down. */
  readonly onOverdue: (nodeId: string) => void;
  /** Starts probing a node's host halfway to the heartbeat deadline, so that failover need not wait for the result. */
  readonly missing?: Pick<MissingHosts, "expect" | "isHostResponding">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Marks nodes as down when their heartbeats are missing. */
export class NodeLiveness {
  readonly #deps: NodeLivenessDeps;
  readonly #heartbeats: Heartbeats;
  readonly #reconnects: ReconnectTracker;
  #stopped = false;

  constructor(deps: NodeLivenessDeps) {
    this.#deps = deps;
    this.#reconnects = new ReconnectTracker(deps.clock);
    this.#heartbeats = new Heartbeats({
      clock: deps.clock,
      onOverdue: (nodeId) => void this.#handleMissedHeartbeats(nodeId),
    });
  }

  /** Expects a node that has no session with this leader yet. If it never connects, it becomes down. */
  expect(nodeId: string): void {
    const periods =
      unknownGraceFactor + extraPeriodsForClusterSize(this.#deps.store.view().count("node"));
    this.#heartbeats.beat(nodeId, this.#periodMs(), periods);
    this.#deps.missing?.expect(nodeId, (this.#periodMs() * periods) / 2);
  }

  /** Records a sign of life, and returns the period of heartbeats in milliseconds. */
  beat(nodeId: string): number {
    const periodMs = this.#periodMs();
    this.#heartbeats.beat(nodeId, periodMs, graceFactor);
    this.#deps.missing?.expect(nodeId, (periodMs * graceFactor) / 2);
    return periodMs;
  }

  /** Records that the node has opened a session. */
  onRegistered(nodeId: string): void {
    this.#reconnects.add(nodeId);
    this.#heartbeats.newSession(nodeId);
  }

  /** Expects no more heartbeats of a node that has reported its departure. */
  onLeft(nodeId: string): void {
    this.#heartbeats.forget(nodeId);
  }

  /** Forgets a node that was removed from the cluster. */
  forget(nodeId: string): void {
    this.#heartbeats.forget(nodeId);
    this.#reconnects.forget(nodeId);
  }

  stop(): void {
    this.#stopped = true;
    this.#heartbeats.stop();
  }

  async #handleMissedHeartbeats(nodeId: string): Promise<void> {
    if (this.#stopped) return;
    const periodMs = this.#periodMs();
    if (this.#reconnects.mayBeWaiting(nodeId, periodMs, this.#deps.store.view().count("node"))) {
      // The node may be queued behind others that are reconnecting, so allow one more period.
      this.#heartbeats.beat(nodeId, periodMs, 1);
      return;
    }
    this.#deps.onOverdue(nodeId);
    const isBack = (): boolean => this.#heartbeats.has(nodeId);
    try {
      const isDown = await this.#deps.store.update(
        (tx) =>
          !isBack() &&
          // An older state must not replace or restore the tasks of a node that has newer ones.
          !isAhead(tx.get("node", nodeId)) &&
          changeNode(tx, nodeId, (node) =>
            afterMissedHeartbeats(node, this.#deps.missing?.isHostResponding(nodeId) === true),
          ),
      );
      if (isDown) this.#deps.log.info({ nodeId }, "node is down");
    } catch (error) {
      if (this.#stopped || isBack()) return;
      this.#deps.log.warn({ err: error, nodeId }, "cannot mark a node as down; trying again");
      this.#heartbeats.beat(nodeId, this.#periodMs(), 1);
    }
  }

  #periodMs(): number {
    return clusterSettingsOf(this.#deps.store.view().cluster()).heartbeatPeriodMs;
  }
}
