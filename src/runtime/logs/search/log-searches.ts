import { extname } from "node:path";
import { setImmediate } from "node:timers/promises";
import { CallThread } from "../../../base/async/call-thread.ts";
import { ClusterError } from "../../../base/errors.ts";
import { ChunkBuffers } from "./chunk-buffers.ts";
import type { SearchThreadMethods } from "./search-thread-main.ts";
import { type Sifted, type Sifter, type SiftJob, sift } from "./sift.ts";

const program = new URL(`search-thread-main${extname(import.meta.url)}`, import.meta.url);
/** A further search with a pattern is refused. */
export const searchesMax = 8;
/** A search that follows a quiet log has no thread. */
const idleMs = 10_000;
const checkerIdleMs = 1_000;
/** RE2 keeps about 8 MB of states. With a larger heap, V8 would let the discarded ones pile up. */
const heapMegabytes = 48;

export interface LogSearch extends Sifter {
  /** Whether it has been at work since the last call. It has not if the disk is stalled. */
  hasWorked(): boolean;
}

/** Keeps patterns away from the daemon's event loop, and from each other. */
export class LogSearches {
  readonly #checker = new CallThread<SearchThreadMethods>(program, checkerIdleMs);
  #count = 0;
  #turn: Promise<void> = Promise.resolve();

  /** Throws INVALID_ARGUMENT for a pattern that nodes would refuse. */
  check(pattern: string): Promise<void> {
    return this.#checker.call("check", pattern);
  }

  /** The search lasts until `signal` is aborted. "" matches all lines. Throws RESOURCE_EXHAUSTED. */
  open(pattern: string, signal: AbortSignal): LogSearch {
    signal.throwIfAborted();
    const thread = pattern === "" ? undefined : this.#takeThread(signal);
    const jobs = { begun: 0, done: 0, reported: 0 };
    return {
      hasPattern: thread !== undefined,
      buffers: new ChunkBuffers(),
      sift: async (job) => {
        signal.throwIfAborted();
        jobs.begun += 1;
        const sifted = await (thread?.call("sift", { pattern, job }) ?? this.#siftHere(job));
        jobs.done += 1;
        return sifted;
      },
      hasWorked() {
        const { reported } = jobs;
        jobs.reported = jobs.done;
        return jobs.begun > reported;
      },
    };
  }

  #takeThread(signal: AbortSignal): CallThread<SearchThreadMethods> {
    if (this.#count >= searchesMax) {
      const text = `${searchesMax} searches are running, which is the limit; end one, or try again later`;
      throw new ClusterError("RESOURCE_EXHAUSTED", text);
    }
    this.#count += 1;
    const thread = new CallThread<SearchThreadMethods>(program, idleMs, heapMegabytes);
    signal.addEventListener("abort", () => {
      this.#count -= 1;
      thread.cancel();
    });
    return thread;
  }

  // Many logs may have a chunk at once, so each waits for a turn of the event loop that is its own.
  async #siftHere(job: SiftJob): Promise<Sifted> {
    this.#turn = this.#turn.then(() => setImmediate());
    await this.#turn;
    return sift(job);
  }
}
