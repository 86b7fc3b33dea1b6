import { collectGarbage } from "./collect-garbage.ts";

/**
 * Chunk size for long streams. Below the 128 KiB mmap threshold (`freed-memory.ts`), to avoid an mmap and page faults
 * per chunk.
 */
export const streamChunkBytes = 120 * 1024;

/** Less than the 8 MiB by which V8 lets a small heap grow between two full collections. */
const gcIntervalBytes = 4 * 2 ** 20;

/**
 * Returns a function that counts the bytes of a stream's freshly allocated buffers, and forces a minor GC every few
 * MiB. Buffers take almost no space in the young generation, so V8 would let dead ones pile up until they trigger a far
 * more expensive full GC. `copies` is how often each byte is allocated on its way through this process.
 */
export function periodicGc(copies = 1): (bytes: number) => void {
  let garbageBytes = 0;
  return (bytes) => {
    garbageBytes += bytes * copies;
    if (garbageBytes < gcIntervalBytes) return;
    garbageBytes = 0;
    collectGarbage("young");
  };
}

/** Passes through a stream of large buffers, and counts them with `periodicGc`. */
export async function* withPeriodicGc<Chunk extends Uint8Array>(
  source: AsyncIterable<Chunk>,
  copies = 1,
): AsyncGenerator<Chunk, void, void> {
  const count = periodicGc(copies);
  for await (const chunk of source) {
    yield chunk;
    count(chunk.length);
  }
}
