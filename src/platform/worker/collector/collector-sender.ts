import { type CollectorAddress, parseCollector } from "../../../api/syntax/log-collector.ts";
import { type Clock, sleep, type Timer } from "../../../base/clock.ts";
import { errnoCode, errorMessage } from "../../../base/errors.ts";
import type { LogCollector } from "../../../gen/skep/LogCollector.ts";
import { collectorMessages } from "../../../runtime/logs/forward/syslog-message.ts";
import type { Backlog } from "./backlog.ts";
import { Batch } from "./batch.ts";
import { RefusedLines } from "./refused-lines.ts";

/** How often the logs are looked at, and so how old a line is at most when it leaves. */
const pollMs = 250;
/** A batch ends at either limit. No more than one is sent again after a failure. */
const batchMs = 5_000;
const batchBytes = 4 * 2 ** 20;
const retryMs = 2_000;
/** How often a node without new lines makes sure that the collector is there. */
const probeMs = 30_000;
/** The collector is too slow if it has not caught up for this time. */
const slowMs = 20_000;
/** Each new text of a fault is a write of the managers, so only one of this many failures is reported. */
const reportEvery = 15;
const faultLengthMax = 200;
/** How long a stop waits for the last lines to arrive. */
const stopMs = 2_000;

export interface CollectorSenderDeps {
  readonly backlog: Backlog;
  readonly hostname: string;
  /** Is told why the logs wait, and "" when they no longer do. */
  readonly onFault: (fault: string) => void;
  readonly onConfirmed: () => void;
  readonly clock: Clock;
}

/** Sends a node's backlog to one collector, until it is stopped. */
export class CollectorSender {
  readonly #deps: CollectorSenderDeps;
  readonly #address: CollectorAddress;
  readonly #ca: string;
  readonly #stopping = new AbortController();
  readonly #done: Promise<void>;
  #batch: Batch | undefined;
  #slowTimer: Timer | undefined;
  readonly #refused = new RefusedLines();
  /** After a failure it grows from a single round, so that a refused line makes few others arrive twice. */
  #bytesMax = batchBytes;
  /** Whether the collector has closed the connection at a single round of lines. */
  #suspectsLine = false;
  #failures = 0;
  #maySend = true;

  constructor({ address, ca }: LogCollector, deps: CollectorSenderDeps) {
    this.#deps = deps;
    this.#address = parseCollector(address);
    this.#ca = ca;
    this.#done = this.#run();
  }

  /** Waits briefly for the confirmation of what was sent. With `sendsRest`, the newest lines go out before. */
  async stop({ sendsRest }: { readonly sendsRest: boolean }): Promise<void> {
    this.#maySend = sendsRest;
    this.#stopping.abort();
    const timer = this.#deps.clock.setTimer(stopMs, () => {
      this.#maySend = false;
      this.#batch?.close();
    });
    await this.#done;
    timer.cancel();
  }

  async #run(): Promise<void> {
    const { backlog, clock } = this.#deps;
    const { signal } = this.#stopping;
    let probeAt = clock.monotonic();
    while (!signal.aborted) {
      const isDue = this.#failures > 0 || clock.monotonic() >= probeAt || backlog.hasNews();
      if (isDue) {
        await this.#sendBatch();
        probeAt = clock.monotonic() + probeMs;
      }
      if (this.#failures > 0 || !isDue)
        await sleep(clock, isDue ? retryMs : pollMs, signal).catch(() => {});
    }
    if (this.#maySend && this.#failures === 0 && backlog.hasNews()) await this.#sendBatch();
    this.#slowTimer?.cancel();
  }

  async #sendBatch(): Promise<void> {
    const { backlog, clock, onFault, onConfirmed } = this.#deps;
    try {
      const batch = await this.#connect();
      this.#slowTimer ??= clock.setTimer(slowMs, () =>
        onFault("it takes them more slowly than they are written"),
      );
      const hasCaughtUp = await (this.#suspectsLine ? this.#sendWarily() : this.#fill(batch));
      this.#suspectsLine = false;
      this.#bytesMax = Math.min(batchBytes, 2 * Math.max(this.#bytesMax, batchBytes / 128));
      backlog.settle(true);
      this.#failures = 0;
      if (hasCaughtUp) this.#judge("");
      onConfirmed();
    } catch (error) {
      backlog.settle(false);
      this.#suspectsLine =
        this.#failures > 0 && this.#address.protocol !== "udp" && Boolean(this.#batch?.bytes);
      this.#bytesMax = 0;
      this.#failures += 1;
      // A single failure is what a restart of the collector looks like.
      const isDue =
        this.#failures % reportEvery === 2 || (this.#failures === 3 && this.#suspectsLine);
      this.#judge(isDue ? faultOf(error) : undefined);
    } finally {
      this.#batch?.close();
    }
  }

  async #connect(): Promise<Batch> {
    this.#batch?.close();
    this.#batch = new Batch(this.#address, this.#ca, this.#deps.clock);
    await this.#batch.connected();
    return this.#batch;
  }

  /** Sends one round past the lines that the collector refuses. Resolves like `fill`. */
  async #sendWarily(): Promise<boolean> {
    const { backlog, hostname } = this.#deps;
    let hasCaughtUp = true;
    for await (const { lines, origin, hasMore } of backlog.round(this.#address)) {
      await this.#refused.deliver(lines, async (some, bytesMax) => {
        this.#stopping.signal.throwIfAborted();
        const batch = await this.#connect();
        const messages = collectorMessages(
          some,
          this.#address,
          { ...origin, node: hostname },
          bytesMax,
        );
        return await batch
          .send(messages)
          .then(() => batch.confirm())
          .then(
            () => true,
            () => false,
          );
      });
      hasCaughtUp &&= !hasMore;
    }
    return hasCaughtUp;
  }

  /** Resolves with whether it has come to the end of all logs at some moment. */
  async #fill(batch: Batch): Promise<boolean> {
    const { backlog, clock, hostname } = this.#deps;
    const endAt = clock.monotonic() + batchMs;
    let hasCaughtUp = false;
    while (this.#maySend) {
      let hasMore = false;
      for await (const piece of backlog.round(this.#address)) {
        await batch.send(
          collectorMessages(
            piece.lines,
            this.#address,
            { ...piece.origin, node: hostname },
            this.#refused.bytesMax,
          ),
        );
        hasMore ||= piece.hasMore;
      }
      hasCaughtUp ||= !hasMore;
      if (batch.bytes >= this.#bytesMax || clock.monotonic() >= endAt) break;
      if (hasMore) continue;
      if (batch.bytes === 0 || this.#stopping.signal.aborted) break;
      await batch.pause(pollMs);
    }
    await batch.confirm();
    return hasCaughtUp;
  }

  #judge(fault: string | undefined): void {
    this.#slowTimer?.cancel();
    this.#slowTimer = undefined;
    if (fault !== undefined && !this.#stopping.signal.aborted) this.#deps.onFault(fault);
  }
}

// The error for a name with several addresses has no message.
function faultOf(error: unknown): string {
  return (errorMessage(error) || (errnoCode(error) ?? "no connection")).slice(0, faultLengthMax);
}
