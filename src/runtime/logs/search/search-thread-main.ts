import { readSync } from "node:fs";
import { getPriority, setPriority } from "node:os";
import { serveCalls } from "../../../base/async/call-thread.ts";
import { streamChunkBytes } from "../../../base/young-garbage.ts";
import { type ChunkFilterJob, filterChunk, type Pattern, type SkipJob } from "./filter-chunk.ts";
import { compilePattern } from "./pattern.ts";
import { skipChunks } from "./skip-chunks.ts";

// The entry point of the log search worker threads. Other modules may import only its types.

const niceness = 5;
/** After this time, the other logs of the search get their turn. */
const skipMsMax = 50;
const buffer = Buffer.allocUnsafeSlow(streamChunkBytes);
/** A thread serves only one search. */
let compiled: Pattern | undefined;

const methods = {
  check: (pattern: string): void => void compilePattern(pattern),
  sift({ pattern, job }: { readonly pattern: string; readonly job: ChunkFilterJob }) {
    compiled ??= compilePattern(pattern);
    return filterChunk(job, compiled);
  },
  /**
   * Returns only an offset, never data, because a cancelled search closes the descriptor. `isReading[0]` is 1 during
   * each read.
   */
  skip({ pattern, job, isReading }: { pattern: string; job: SkipJob; isReading: Int32Array }) {
    compiled ??= compilePattern(pattern);
    const endMs = performance.now() + skipMsMax;
    const read = (offset: number) => {
      const isOver = offset > job.offset && performance.now() > endMs;
      return buffer.subarray(0, isOver ? 0 : readChunk(job.fd, offset, isReading));
    };
    return skipChunks(read, job.offset, job, compiled);
  },
};

function readChunk(fd: number, offset: number, isReading: Int32Array): number {
  Atomics.store(isReading, 0, 1);
  try {
    return readSync(fd, buffer, 0, buffer.length, offset);
  } catch {
    return 0; // The daemon repeats this read, and reports its error.
  } finally {
    Atomics.store(isReading, 0, 0);
  }
}

export type SearchThreadMethods = typeof methods;

// On Linux, each thread has its own priority.
if (getPriority() < niceness) setPriority(niceness);
serveCalls(methods, { isInterruptible: true });
