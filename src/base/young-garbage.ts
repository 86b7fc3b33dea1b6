import { collectGarbage } from "./collect-garbage.ts";

/**
 * Chunk size for long streams. Below the 128 KiB mmap threshold (`freed-memory.ts`), to avoid an mmap and page faults
 * per chunk.
 */
export const streamChunkBytes = 120 * 1024;

/** Less than the 8 MiB by which V8 lets a small heap grow between two full collections. */
const gcIntervalBytes = 4 * 2 ** 20;

/** Shared by all streams: collections in quick succession would promote the buffers that are still in use. */
let garbageBytes = 0;

/**
 * Counts the bytes of freshly allocated buffers, and forces a minor GC every few MiB. Buffers take almost no space in
 * the young generation, so V8 would let dead ones pile up until they trigger a far more expensive full GC.
 */
export function countGarbage(bytes: number): void {
  garbageBytes += bytes;
  if (garbageBytes < gcIntervalBytes) return;
  garbageBytes = 0;
  collectGarbage("young");
}

/** Passes through a stream of large buffers, and counts them with `countGarbage`. */
export async function* withPeriodicGc<Chunk extends Uint8Array>(
  source: AsyncIterable<Chunk>,
): AsyncGenerator<Chunk, void, void> {
  for await (const chunk of source) {
    yield chunk;
    countGarbage(chunk.length);
  }
}
