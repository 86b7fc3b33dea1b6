import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import { trustBundleOf } from "../../ca/x509/trust.ts";
import type { AssignmentsMessageInput } from "../../gen/skep/AssignmentsMessage.ts";
import type { AssignmentsRequest } from "../../gen/skep/AssignmentsRequest.ts";
import type { AttachNetworkResponse } from "../../gen/skep/AttachNetworkResponse.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { Peer } from "../../gen/skep/Peer.ts";
import type { SessionMessageInput } from "../../gen/skep/SessionMessage.ts";
import type { TaskStatusUpdate } from "../../gen/skep/TaskStatusUpdate.ts";
import { clusterSettingsOf } from "../../model/defaults.ts";
import type { HostWatches } from "../../rpc/host-watch.ts";
import type { StoreEvent } from "../../store/objects.ts";
import type { Store } from "../../store/store.ts";
import { changeNode, withState } from "../common/change-node.ts";
import { ExecRelay } from "../exec/exec-relay.ts";
import { demotedIfTooOld } from "../features/manager-role.ts";
import { formerRaftIds } from "../membership/removed-members.ts";
import { ClusterMetrics } from "../metrics/cluster-metrics.ts";
import { ProbeOrders } from "../network-check/probe-orders.ts";
import { AssignmentFeed } from "./assignment-feed.ts";
import { graceFactor, Heartbeats, nextBeatMs, unknownGraceFactor } from "./heartbeats.ts";
import { NetworkAttacher } from "./network-attacher.ts";
import { afterLeaderChange, leaveMessage, registered } from "./node-states.ts";
import type { AttachmentRequest } from "./plan-attachment.ts";
import { ReconnectTracker } from "./reconnect-tracker.ts";
import { SessionRateLimit } from "./session-rate-limit.ts";
import { SilentNodes } from "./silent-nodes.ts";
import { StatusIntake } from "./status-intake.ts";
import { Wakeup } from "./wakeup.ts";

export interface NodeLivenessDeps {
  readonly store: Store;
  /** Called before a node is marked as down. */
  readonly onOverdue: (nodeId: string) => void;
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
      onOverdue: (nodeId) => void this.#heartbeatFailed(nodeId),
    });
  }

  /** Expects a node that has no session with this leader yet. If it never connects, it becomes down. */
  expect(nodeId: string): void {
    this.#heartbeats.beat(nodeId, this.#periodMs(), unknownGraceFactor);
  }

  /** Records a sign of life, and returns the period of heartbeats in milliseconds. */
  beat(nodeId: string): number {
    const periodMs = this.#periodMs();
    this.#heartbeats.beat(nodeId, periodMs, graceFactor);
    return periodMs;
  }

  /** Records that the node has opened a session. */
  registered(nodeId: string): void {
    this.#reconnects.add(nodeId);
  }

  /** Expects no more heartbeats of a node that has reported its departure. */
  left(nodeId: string): void {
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

  async #heartbeatFailed(nodeId: string): Promise<void> {
    if (this.#stopped) return;
    const periodMs = this.#periodMs();
    if (this.#reconnects.mayBeWaiting(nodeId, periodMs)) {
      this.#heartbeats.beat(nodeId, periodMs, 1);
      return;
    }
    this.#deps.onOverdue(nodeId);
    const isBack = (): boolean => this.#heartbeats.has(nodeId);
    try {
      const isDown = await this.#deps.store.update(
        (tx) =>
          !isBack() &&
          changeNode(tx, nodeId, (node) =>
            withState(
              node,
              "DOWN",
              node.status?.state === "UNKNOWN"
                ? 'heartbeat failure for node in "unknown" state'
                : "heartbeat failure",
            ),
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
