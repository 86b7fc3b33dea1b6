import { isDeepStrictEqual } from "node:util";
import { slowdownOf } from "../../base/async/slowdown.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import { isClusterError } from "../../base/errors.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import { busyTimeoutMs, type HeartbeatSession } from "./send-heartbeats.ts";

/** How often the node description is checked for changes, as in Swarm. */
const descriptionCheckMs = 20_000;

export interface DescriptionDeps {
  readonly channels: Pick<ChannelPool, "unary"> & Partial<Pick<ChannelPool, "detours">>;
  readonly describe: () => NodeDescription;
  readonly clock: Clock;
}

/** Keeps the leader's description of this node up to date. */
export class DescriptionSender {
  readonly #deps: DescriptionDeps;
  #isCheckRequested = false;
  #requestCheck: () => void = () => {};

  constructor(deps: DescriptionDeps) {
    this.#deps = deps;
  }

  checkNow(): void {
    this.#isCheckRequested = true;
    this.#requestCheck();
  }

  describe(): NodeDescription {
    // The managers that this node reaches only through a relay.
    const managers = this.#deps.channels.detours?.managers() ?? [];
    return { ...this.#deps.describe(), ...(managers.length > 0 && { detours: { managers } }) };
  }

  /** Sends the node description whenever it has changed. `sent` is the one that the session began with. */
  async run(
    { address, sessionId, signal }: HeartbeatSession,
    sent: NodeDescription,
  ): Promise<void> {
    const { channels, clock } = this.#deps;
    let lastSent: NodeDescription | undefined = sent;
    for (;;) {
      await this.#waitForNextCheck(clock, signal);
      const description = this.describe();
      if (isDeepStrictEqual(description, lastSent)) continue;
      try {
        await channels.unary(
          address,
          "Dispatcher",
          "UpdateNodeDescription",
          { sessionId, description },
          { timeoutMs: busyTimeoutMs, signal },
        );
        lastSent = description;
      } catch (error) {
        // Retry after a timeout, because a new session would cost a slow leader far more than a resent description.
        if (signal.aborted || !isClusterError(error, "DEADLINE_EXCEEDED")) throw error;
        // It is unknown which description the leader has, so the next check must send one.
        lastSent = undefined;
        this.#isCheckRequested = true;
      }
    }
  }

  async #waitForNextCheck(clock: Clock, signal: AbortSignal): Promise<void> {
    if (this.#isCheckRequested) {
      this.#isCheckRequested = false;
      return;
    }
    const requested = new AbortController();
    this.#requestCheck = () => requested.abort();
    await sleep(
      clock,
      descriptionCheckMs * slowdownOf(clock),
      AbortSignal.any([signal, requested.signal]),
    ).catch(() => {});
    requested.abort(); // lets the combined signal be collected
    signal.throwIfAborted();
    this.#isCheckRequested = false;
  }
}
