import { streamChunkBytes } from "../../../base/young-garbage.ts";
import { type Criteria, filterChunk, type PartialLines, type Pattern } from "./filter-chunk.ts";

/** Reads the chunk of a log file at `offset`. An empty chunk ends the skipping. */
export type ReadChunk = (offset: number) => Uint8Array;

/**
 * Returns an offset up to which a log file has no match, and at which no line is unfinished. No line may be unfinished
 * at `start` either. It stops at a short chunk, which is the last one, so the caller always filters that itself.
 */
export function skipChunks(
  read: ReadChunk,
  start: number,
  criteria: Criteria,
  pattern: Pattern,
): number {
  let partialLines: PartialLines = { stdout: undefined, stderr: undefined };
  let skippedTo = start;
  for (let offset = start; ;) {
    const bytes = read(offset);
    if (bytes.length < streamChunkBytes) return skippedTo;
    const chunk = bytes.subarray(0, bytes.lastIndexOf(0x0a) + 1);
    const found = filterChunk({ ...criteria, chunk, partialLines, onlyCounts: true }, pattern);
    if (found.count > 0) return skippedTo;
    offset += chunk.length || bytes.length;
    partialLines = found.partialLines;
    if (!partialLines.stdout && !partialLines.stderr) skippedTo = offset;
  }
}
