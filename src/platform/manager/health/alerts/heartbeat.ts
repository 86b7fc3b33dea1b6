import type { Clock } from "../../../../base/clock.ts";
import type { Proxies } from "../../../../base/http/choose-proxy.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Store } from "../../../../store/store.ts";
import { callHeartbeat } from "./post-message.ts";

/** Uptime Kuma expects a call each minute by default, and healthchecks.io takes five in that time. */
const everyMs = 20_000;

export interface HeartbeatDeps {
  readonly store: Store;
  readonly isLeader: () => boolean;
  /** Rejects unless this manager still leads. */
  readonly readBarrier: () => Promise<void>;
  readonly beat?: typeof callHeartbeat;
  readonly proxies?: Proxies | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Calls the heartbeat URL. A leader that has lost its quorum stays silent, so that the monitor raises the alarm. */
export class Heartbeat {
  readonly #deps: HeartbeatDeps;
  #last = { url: "", dueMs: 0, hasWorked: false };

  constructor(deps: HeartbeatDeps) {
    this.#deps = deps;
  }

  async beatIfDue(signal: AbortSignal): Promise<void> {
    const { store, isLeader, readBarrier, beat = callHeartbeat, clock, log } = this.#deps;
    const { heartbeatUrl: url, heartbeatError = "" } = store.view().cluster()?.webhook ?? {};
    const before = url === this.#last.url ? this.#last : undefined;
    if (!url || signal.aborted || !isLeader() || (before && clock.monotonic() < before.dueMs))
      return;
    const call = { url, dueMs: clock.monotonic() + everyMs, hasWorked: false };
    this.#last = call;
    await readBarrier();
    const error = await beat(url, this.#deps, signal);
    call.hasWorked = error === "";
    // A monitor forgives a single lost call.
    if (signal.aborted || error === heartbeatError || (error !== "" && before?.hasWorked)) return;
    if (error !== "") log.warn({ reason: error }, "the heartbeat URL took no call");
    await saveHeartbeatError(store, url, error);
  }
}

/** Stores why calls of this URL fail, or "" if they work. */
export async function saveHeartbeatError(
  store: Store,
  url: string,
  heartbeatError: string,
): Promise<void> {
  await store.update((tx) => {
    const cluster = tx.cluster();
    if (cluster?.webhook?.heartbeatUrl !== url) return;
    tx.update("cluster", { ...cluster, webhook: { ...cluster.webhook, heartbeatError } });
  });
}
