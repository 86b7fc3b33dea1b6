import { type CollectorAddress, parseCollector } from "../../../../api/syntax/log-collector.ts";
import { type Clock, sleep, type Timer } from "../../../../base/clock.ts";
import { errnoCode, errorMessage } from "../../../../base/errors.ts";
import type { LogCollector } from "../../../../gen/skep/LogCollector.ts";
import { collectorMessages } from "../../../../runtime/logs/forward/syslog-message.ts";
import type { Backlog } from "./backlog.ts";
import { Batch } from "./batch.ts";
import { RefusedLines } from "./refused-lines.ts";

/** How often the logs are polled, which bounds the delay before a line is sent. */
const pollMs = 250;
/** A batch ends at whichever limit comes first. After a failure, at most one batch is resent. */
const batchMs = 5_000;
const batchBytes = 4 * 2 ** 20;
/** The size limit after the first successful batch that follows a failure. Each further success doubles it. */
const recoveryBatchBytes = batchBytes / 64;
const retryMs = 2_000;
/** How often an idle node checks that the collector is reachable. */
const probeMs = 30_000;
/** The collector is reported as slow if it has not caught up within this time. */
const slowMs = 20_000;
/** Each change of the fault message is a Raft write, so only every nth failure is reported. */
const reportEvery = 15;
const faultLengthMax = 200;
/** How long a stop waits for the last lines to arrive. */
const stopMs = 2_000;

export interface CollectorSenderDeps {
  readonly backlog: Backlog;
  readonly hostname: string;
  /** Called with the reason why delivery is stalled, and with "" once it recovers. */
  readonly onFault: (fault: string) => void;
  readonly onConfirmed: () => void;
  readonly clock: Clock;
}

/** Sends a node's undelivered log lines to one syslog collector until it is stopped. */
export class CollectorSender {
  readonly #deps: CollectorSenderDeps;
  readonly #address: CollectorAddress;
  readonly #ca: string;
  readonly #stopping = new AbortController();
  readonly #done: Promise<void>;
  #batch: Batch | undefined;
  #slowTimer: Timer | undefined;
  readonly #refused = new RefusedLines();
  /**
   * The current batch size limit. It drops to zero (one chunk per log) after a failure and then grows again, so that a
   * rejected line causes few duplicates.
   */
  #bytesMax = batchBytes;
  /** Set when the collector closed the connection even on a minimal batch, which suggests that it rejects a line. */
  #suspectsRejectedLine = false;
  #failures = 0;
  #maySend = true;

  constructor({ address, ca }: LogCollector, deps: CollectorSenderDeps) {
    this.#deps = deps;
    this.#address = parseCollector(address);
    this.#ca = ca;
    this.#done = this.#run();
  }

  /** Waits briefly for sent lines to be confirmed. With `sendsRest`, first flushes the remaining lines. */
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
      const isDue = this.#failures > 0 || clock.monotonic() >= probeAt || backlog.hasUnsentLines();
      if (isDue) {
        await this.#sendBatch();
        probeAt = clock.monotonic() + probeMs;
      }
      if (this.#failures > 0 || !isDue)
        await sleep(clock, isDue ? retryMs : pollMs, signal).catch(() => {});
    }
    if (this.#maySend && this.#failures === 0 && backlog.hasUnsentLines()) await this.#sendBatch();
    this.#slowTimer?.cancel();
  }

  async #sendBatch(): Promise<void> {
    const { backlog, clock, onFault, onConfirmed } = this.#deps;
    try {
      const batch = await this.#connect();
      this.#slowTimer ??= clock.setTimer(slowMs, () =>
        onFault("it takes them more slowly than they are written"),
      );
      const hasCaughtUp = await (this.#suspectsRejectedLine
        ? this.#sendIsolatingRejectedLines()
        : this.#sendAndConfirm(batch));
      this.#suspectsRejectedLine = false;
      this.#bytesMax = Math.min(batchBytes, Math.max(2 * this.#bytesMax, recoveryBatchBytes));
      backlog.finishBatch(true);
      this.#failures = 0;
      if (hasCaughtUp) this.#reportOutcome("");
      onConfirmed();
    } catch (error) {
      backlog.finishBatch(false);
      const failedAfterSending = this.#address.protocol !== "udp" && Boolean(this.#batch?.bytes);
      this.#suspectsRejectedLine = this.#failures > 0 && failedAfterSending;
      this.#bytesMax = 0;
      this.#failures += 1;
      // The first failure is not reported, since the collector may just be restarting.
      const isReportDue = this.#failures % reportEvery === 2;
      // The third attempt is the first that can isolate rejected lines, so its error is more specific.
      const hasIsolationFailed = this.#failures === 3 && this.#suspectsRejectedLine;
      this.#reportOutcome(isReportDue || hasIsolationFailed ? faultOf(error) : undefined);
    } finally {
      this.#batch?.close();
    }
  }

  async #connect(): Promise<Batch> {
    this.#batch?.close();
    this.#batch = new Batch(this.#address, this.#ca, this.#deps.clock);
    await this.#batch.waitUntilConnected();
    return this.#batch;
  }

  /** Sends one chunk per log, working around lines that the collector rejects. Returns whether it caught up. */
  async #sendIsolatingRejectedLines(): Promise<boolean> {
    const { backlog, hostname } = this.#deps;
    let hasCaughtUp = true;
    for await (const { lines, origin, hasMore } of backlog.readChunks(this.#address)) {
      await this.#refused.deliver(lines, async (subset, bytesMax) => {
        this.#stopping.signal.throwIfAborted();
        const batch = await this.#connect();
        const messages = collectorMessages(
          subset,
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

  /** Sends until the batch is full. Returns whether it reached the end of all logs at any point. */
  async #sendAndConfirm(batch: Batch): Promise<boolean> {
    const { backlog, clock, hostname } = this.#deps;
    const endAt = clock.monotonic() + batchMs;
    let hasCaughtUp = false;
    while (this.#maySend) {
      let hasMore = false;
      for await (const chunk of backlog.readChunks(this.#address)) {
        await batch.send(
          collectorMessages(
            chunk.lines,
            this.#address,
            { ...chunk.origin, node: hostname },
            this.#refused.bytesMax,
          ),
        );
        hasMore ||= chunk.hasMore;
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

  /** Cancels the "slow" timer and reports the fault: "" clears it, and undefined leaves it unchanged. */
  #reportOutcome(fault: string | undefined): void {
    this.#slowTimer?.cancel();
    this.#slowTimer = undefined;
    if (fault !== undefined && !this.#stopping.signal.aborted) this.#deps.onFault(fault);
  }
}

// When a host name has several addresses, the connection error has no message, so fall back to its code.
function faultOf(error: unknown): string {
  return (errorMessage(error) || (errnoCode(error) ?? "no connection")).slice(0, faultLengthMax);
}
