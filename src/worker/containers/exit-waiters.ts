import { type Clock, sleep } from "../../base/clock.ts";
import type { RunState } from "./standalone-record.ts";

const drainTimeoutMs = 5000;

/** The conditions of `docker wait`. */
export type WaitCondition = "not-running" | "next-exit" | "removed";

/** Notifies clients that wait for the exit or removal of a container, and counts those that read its output. */
export class ExitWaiters {
  // All clients share one promise, so that a client that disconnects leaves nothing behind.
  #exit = Promise.withResolvers<RunState>();
  readonly #removal = Promise.withResolvers<RunState>();
  readonly #readers = new Set<Promise<void>>();
  isRemoved = false;

  /** Resolves with the state after the next exit, or after a start that has failed. */
  nextExit(): Promise<RunState> {
    return this.#exit.promise;
  }

  removal(): Promise<RunState> {
    return this.#removal.promise;
  }

  notifyExit(run: RunState): void {
    const exit = this.#exit;
    this.#exit = Promise.withResolvers<RunState>();
    exit.resolve(run);
  }

  notifyRemoval(run: RunState): void {
    this.isRemoved = true;
    this.notifyExit(run);
    this.#removal.resolve(run);
  }

  /** Registers a client that reads the container's output until `done` resolves. */
  addReader(done: Promise<void>): void {
    this.#readers.add(done);
    void done.then(() => this.#readers.delete(done));
  }

  /**
   * Resolves when no client reads the output any more, or after 5 s. An open log can still be read after its removal.
   */
  async waitForReaders(clock: Clock): Promise<void> {
    if (this.#readers.size === 0) return;
    const done = new AbortController();
    const timeout = sleep(clock, drainTimeoutMs, done.signal).catch(() => undefined);
    await Promise.race([Promise.all(this.#readers), timeout]);
    done.abort();
  }
}
