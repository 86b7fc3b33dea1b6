import { extname } from "node:path";
import { setImmediate } from "node:timers/promises";
import { type MatchContext, patternLengthMax } from "../../../api/syntax/log-pattern.ts";
import { CallThread } from "../../../base/async/call-thread.ts";
import { ClusterError } from "../../../base/errors.ts";
import { ChunkBuffers } from "./chunk-buffers.ts";
import {
  type ChunkFilter,
  type ChunkFilterJob,
  type ChunkFilterResult,
  filterChunk,
} from "./filter-chunk.ts";
import { literalsOf } from "./literals.ts";
import type { SearchThreadMethods } from "./search-thread-main.ts";

const program = new URL(`search-thread-main${extname(import.meta.url)}`, import.meta.url);
/** The maximum number of concurrent pattern searches. */
export const searchesMax = 8;
/** The thread exits when idle, so following a quiet log does not hold one. */
const idleMs = 10_000;
const checkerIdleMs = 1_000;
/** RE2 caches about 8 MB of states. With a larger heap, V8 would let discarded ones pile up. */
const heapMegabytes = 48;

export interface LogSearch extends ChunkFilter {
  /** Whether the search has been active since the last call. False if the disk is stalled, for example. */
  hasWorked(): boolean;
}

/** Runs each pattern search in its own thread, so that a slow pattern blocks neither the daemon nor other searches. */
export class LogSearches {
  readonly #checker = new CallThread<SearchThreadMethods>(program, checkerIdleMs);
  #count = 0;
  #lastTick: Promise<void> = Promise.resolve();

  /** Throws INVALID_ARGUMENT for a pattern that nodes would refuse. */
  async check(pattern: string): Promise<void> {
    // Literals are always valid, which saves the start of a thread.
    if (pattern.length <= patternLengthMax && literalsOf(pattern) !== undefined) return;
    await this.#checker.call("check", pattern);
  }

  /** The search lasts until `signal` is aborted. "" matches all lines. Throws RESOURCE_EXHAUSTED. */
  open(pattern: string, signal: AbortSignal, context?: MatchContext): LogSearch {
    signal.throwIfAborted();
    const thread = pattern === "" ? undefined : this.#takeThread(signal);
    const jobs = { begun: 0, done: 0, doneAtLastCheck: 0 };
    const isReading = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    async function runJob<T>(start: () => Promise<T>): Promise<T> {
      signal.throwIfAborted();
      jobs.begun += 1;
      const result = await start();
      jobs.done += 1;
      return result;
    }
    return {
      hasPattern: thread !== undefined,
      context,
      buffers: new ChunkBuffers(),
      // "sift" runs `filterChunk` in the thread.
      filterChunk: (job) =>
        runJob(() => thread?.call("sift", { pattern, job }) ?? this.#filterInline(job)),
      skipChunks: async (job) =>
        thread ? await runJob(() => thread.call("skip", { pattern, job, isReading })) : job.offset,
      hasWorked() {
        // True if a job has ended since the last check, or if one is running and does not wait for the disk.
        const { doneAtLastCheck } = jobs;
        jobs.doneAtLastCheck = jobs.done;
        if (jobs.done > doneAtLastCheck) return true;
        return jobs.begun > jobs.done && Atomics.load(isReading, 0) === 0;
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

  // Many logs may have a chunk ready at once, so process only one chunk per event loop iteration.
  async #filterInline(job: ChunkFilterJob): Promise<ChunkFilterResult> {
    this.#lastTick = this.#lastTick.then(() => setImmediate());
    await this.#lastTick;
    return filterChunk(job);
  }
}
