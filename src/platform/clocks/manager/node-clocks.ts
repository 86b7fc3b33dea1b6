import type { Clock } from "../../../base/clock.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { timestampMs } from "../../../model/time.ts";
import { isDown } from "../../../model/volumes/copies.ts";
import { batchActionsMax, type Store } from "../../../store/store.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { planExpiryDates } from "../../deploys/manager/expiry/dates.ts";
import { type ClockReadings, nextAgreedTime } from "./agree.ts";

export interface NodeClocksDeps {
  readonly store: Store;
  /** The cluster clock. */
  readonly clock: Clock;
  readonly log: Logger;
}

/** A comparison reads all nodes, so the interval between comparisons grows with the cluster. */
const intervalPerNodeMs = 20;
const clockMsMax = Date.UTC(9999, 0);

/**
 * Compares the clocks in node heartbeats and stores the time that a majority agrees on. Nothing is stored until a clock
 * is wrong, or the cluster has volumes, expiring stacks or a backup repository.
 */
export class NodeClocks {
  readonly #deps: NodeClocksDeps;
  /** Each node's clock minus this host's monotonic one. */
  readonly #offsetsMs = new Map<string, number>();
  #nextComparisonAtMs = Number.NEGATIVE_INFINITY;
  #isWriting = false;

  constructor(deps: NodeClocksDeps) {
    this.#deps = deps;
  }

  /** Nodes without the feature "agreed-time" send no clock. */
  report(nodeId: string, clockMs: number | undefined): void {
    const { store, clock, log } = this.#deps;
    if (!clockMs || !(clockMs > 0 && clockMs < clockMsMax)) return;
    this.#offsetsMs.set(nodeId, clockMs - clock.monotonic());
    if (this.#isWriting || clock.monotonic() < this.#nextComparisonAtMs) return;
    const view = store.view();
    this.#nextComparisonAtMs = clock.monotonic() + intervalPerNodeMs * view.count("node");
    const readings = this.#read(view);
    const { agreedTime: stored, repository } = view.cluster() ?? {};
    const hasExpiringStacks = view.count("expiry") > 0;
    const needsAgreedTime = view.count("volume") > 0 || hasExpiringStacks || Boolean(repository);
    // Undefined if the stored time needs no update.
    const agreedTime = nextAgreedTime(stored ?? undefined, readings);
    const hasWrongClock = Boolean(agreedTime?.clusterAheadMs || agreedTime?.wrongClocks.length);
    // Once a time is stored, it is kept up to date.
    if (!needsAgreedTime && !hasWrongClock && !stored) return;
    // The stored time lags by up to an hour, so stack expiry uses a fresh one, computed as if none were stored.
    const freshTime = hasExpiringStacks ? nextAgreedTime(undefined, readings)?.at : null;
    const planExpiryUpdates = (state: StoreView) =>
      freshTime ? planExpiryDates(state, timestampMs(freshTime)) : [];
    if (agreedTime === undefined && planExpiryUpdates(view).length === 0) return;
    this.#isWriting = true;
    store
      .update((tx) => {
        const cluster = tx.cluster();
        if (cluster && agreedTime) tx.update("cluster", { ...cluster, agreedTime });
        for (const expiry of planExpiryUpdates(tx).slice(0, batchActionsMax))
          tx.update("expiry", expiry);
      })
      .catch((error) => log.debug({ err: errorMessage(error) }, "could not store the agreed time"))
      .finally(() => {
        this.#isWriting = false;
      });
  }

  #read(view: StoreView): ClockReadings {
    const { clock } = this.#deps;
    const clocks = new Map<string, number>();
    for (const [nodeId, offsetMs] of this.#offsetsMs) {
      if (isDown(view.get("node", nodeId))) this.#offsetsMs.delete(nodeId);
      else clocks.set(nodeId, Math.round(offsetMs + clock.monotonic()));
    }
    const voters = [...view.all("node")].filter(
      (node) => clocks.has(node.id) || (!isDown(node) && node.description !== null),
    ).length;
    return { clocks, voters, nodes: view.count("node"), clusterNowMs: clock.now() };
  }
}
