import type { Writable } from "node:stream";
import { untilAborted, withDeadline } from "../../../base/async/deadline.ts";
import { retry } from "../../../base/async/retry.ts";
import type { Timer } from "../../../base/clock.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { LogSource } from "../log-files.ts";
import type { LogEntry } from "../log-parser.ts";
import { readLog } from "../log-reader.ts";
import { LineJoiner } from "../whole-lines.ts";
import { LogCursor } from "./log-cursor.ts";
import type { LogTarget } from "./log-target.ts";

const sendTimeoutMs = 30_000;
const retryMs = 1_000;
/** How often the cursor is saved. After a daemon crash, lines since the last save are sent again. */
const saveMs = 1_000;
/** How long to keep trying to deliver the output of a removed container. */
const lingerMs = 60_000;

/**
 * Forwards a log to syslog or journald until its container exits. The log file acts as the queue, so the container
 * never blocks, and output written while the server or daemon is down is delivered later.
 */
export class LogForwarder {
  readonly #source: LogSource;
  readonly #target: LogTarget;
  readonly #log: Logger;
  readonly #cursor: LogCursor;
  readonly #stopping = new AbortController();
  readonly #done: Promise<void>;
  /** Aborted after a failure, so that an abandoned attempt cannot open a connection later. */
  #attempt = new AbortController();
  #connection: Writable | undefined;
  #saveTimer: Timer | undefined;
  #isDetached = false;
  #hasWarned = false;

  constructor(source: LogSource, target: LogTarget, log: Logger) {
    this.#source = source;
    this.#target = target;
    this.#log = log;
    this.#cursor = new LogCursor(source.path);
    this.#done = this.#run();
  }

  /**
   * Stops writing to the container's folder, so that it can be removed. Forwarding continues from the open log files.
   */
  detach(): void {
    this.#isDetached = true;
    this.#source.clock.setTimer(lingerMs, () => this.#stopping.abort());
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#done;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    const joiner = new LineJoiner();
    const deliver = async (lines: readonly LogEntry[]): Promise<void> => {
      for (const line of lines) await this.#deliver(this.#target.message(line));
    };
    const forward = async (entry: LogEntry): Promise<void> => {
      if (entry.isNotice) return await deliver(joiner.push(entry));
      // After a restart the log is read from its beginning. Entries that were forwarded before still go through the
      // joiner, because they may begin a line that is not complete yet. Only a "flush", at the container's exit, has
      // sent such unfinished lines.
      const lines = this.#cursor.wasFlushed(entry) ? [] : joiner.push(entry);
      if (!this.#cursor.wasForwarded(entry)) await deliver(lines);
      this.#cursor.advance(entry);
      this.#saveTimer ??= this.#source.clock.setTimer(saveMs, () => this.#save());
    };
    try {
      for await (const entries of readLog(this.#source, { follow: true, signal })) {
        for (const entry of entries) await forward(entry);
      }
      signal.throwIfAborted();
      await deliver(joiner.unfinished());
      this.#cursor.flush();
    } catch (error) {
      const fields = { path: this.#source.path, err: errorMessage(error) };
      if (!signal.aborted) this.#log.warn(fields, "could not forward a log");
    }
    this.#connection?.destroy();
    this.#save();
  }

  async #deliver(message: Buffer): Promise<void> {
    const { clock } = this.#source;
    const { signal } = this.#stopping;
    const send = () => {
      const sent = untilAborted(this.#send(message, this.#attempt.signal), signal);
      return withDeadline(clock, sendTimeoutMs, "sending a line", sent);
    };
    const onRetry = (error: unknown): void => {
      this.#attempt.abort();
      this.#attempt = new AbortController();
      this.#connection?.destroy();
      signal.throwIfAborted();
      const fields = { ...this.#target.address, err: errorMessage(error) };
      this.#log[this.#hasWarned ? "debug" : "warn"](
        fields,
        "cannot reach the server of a log driver; will retry",
      );
      this.#hasWarned = true;
    };
    return await retry(send, { onRetry, signal, clock, delayMs: retryMs });
  }

  async #send(message: Buffer, signal: AbortSignal): Promise<void> {
    if (!this.#connection?.writable) {
      const connect = await this.#target.prepare(signal);
      signal.throwIfAborted();
      // Errors are reported by the write that they affect.
      this.#connection = connect(this.#source.clock).on("error", () => {});
    }
    const connection = this.#connection;
    await new Promise<void>((resolve, reject) => {
      connection.write(message, (error) => {
        const failure = connection.errored ?? error;
        if (failure) reject(failure);
        else resolve();
      });
    });
  }

  #save(): void {
    this.#saveTimer?.cancel();
    this.#saveTimer = undefined;
    if (!this.#isDetached) this.#cursor.save();
  }
}
