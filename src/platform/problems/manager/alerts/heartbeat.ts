import type { Clock } from "../../../../base/clock.ts";
import type { Proxies } from "../../../../base/http/choose-proxy.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Store } from "../../../../store/store.ts";
import { callHeartbeat } from "./post-message.ts";

/** Uptime Kuma expects a ping every minute by default, and healthchecks.io accepts five per minute. */
const intervalMs = 20_000;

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

/** Pings an external monitor (a dead man's switch). A leader without quorum stops pinging, which triggers the alarm. */
export class Heartbeat {
  readonly #deps: HeartbeatDeps;
  #last = { url: "", dueMs: 0, hasWorked: false };

  constructor(deps: HeartbeatDeps) {
    this.#deps = deps;
  }

  async beatIfDue(signal: AbortSignal): Promise<void> {
    const { store, isLeader, readBarrier, beat = callHeartbeat, clock, log } = this.#deps;
    const {
      heartbeatUrl: url,
      heartbeatError: storedError = "",
      isHeartbeatHeld,
    } = store.view().cluster()?.webhook ?? {};
    const previous = url === this.#last.url ? this.#last : undefined;
    if (!url || isHeartbeatHeld || signal.aborted || !isLeader()) return;
    if (previous && clock.monotonic() < previous.dueMs) return;
    const call = { url, dueMs: clock.monotonic() + intervalMs, hasWorked: false };
    this.#last = call;
    await readBarrier();
    const error = await beat(url, this.#deps, signal);
    call.hasWorked = error === "";
    if (signal.aborted || error === storedError) return;
    // Monitors tolerate one missed ping, so the first failure after a success is not recorded.
    if (error !== "" && previous?.hasWorked) return;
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
