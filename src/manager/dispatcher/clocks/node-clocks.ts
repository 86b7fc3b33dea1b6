import type { Clock } from "../../../base/clock.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { hasFeature } from "../../../model/features/features.ts";
import { isDown } from "../../../model/volumes/copies.ts";
import type { Store } from "../../../store/store.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { type ClockReadings, nextAgreedTime } from "./agree.ts";

export interface NodeClocksDeps {
  readonly store: Store;
  /** The cluster's. */
  readonly clock: Clock;
  readonly log: Logger;
}

/** A comparison reads all nodes, so the pause between two grows with their number. */
const pausePerNodeMs = 20;
const clockMsMax = Date.UTC(9999, 0);

/** Compares the clocks that nodes send with their heartbeats, in a cluster that has volumes or a repository. */
export class NodeClocks {
  readonly #deps: NodeClocksDeps;
  /** Each node's clock minus this host's monotonic one. */
  readonly #offsetsMs = new Map<string, number>();
  #nextAtMs = Number.NEGATIVE_INFINITY;
  #isWriting = false;

  constructor(deps: NodeClocksDeps) {
    this.#deps = deps;
  }

  /** Nodes before 0.4.0 send no clock. */
  report(nodeId: string, clockMs: number | undefined): void {
    const { store, clock, log } = this.#deps;
    if (!clockMs || !(clockMs > 0 && clockMs < clockMsMax)) return;
    this.#offsetsMs.set(nodeId, clockMs - clock.monotonic());
    if (this.#isWriting || clock.monotonic() < this.#nextAtMs) return;
    const view = store.view();
    this.#nextAtMs = clock.monotonic() + pausePerNodeMs * view.count("node");
    const readings = this.#read(view);
    if (view.count("volume") === 0 && !view.cluster()?.repository && !view.cluster()?.agreedTime)
      return;
    const agreedTime = nextAgreedTime(view.cluster()?.agreedTime ?? undefined, readings);
    if (agreedTime === undefined) return;
    this.#isWriting = true;
    store
      .update((tx) => {
        const cluster = tx.cluster();
        if (cluster !== undefined) tx.update("cluster", { ...cluster, agreedTime });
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
      (node) =>
        clocks.has(node.id) || (!isDown(node) && hasFeature(node.description, "agreed-time")),
    ).length;
    return { clocks, voters, nodes: view.count("node"), clusterNowMs: clock.now() };
  }
}
