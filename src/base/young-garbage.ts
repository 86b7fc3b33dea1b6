import { collectGarbage } from "./collect-garbage.ts";

/** For the buffers of long streams. Each of 128 KiB or more would be mapped and faulted in anew (`freed-memory.ts`). */
export const streamChunkBytes = 120 * 1024;

/** Less than the 8 MiB by which V8 lets a small heap grow between two full collections. */
const stepBytes = 4 * 2 ** 20;

/**
 * Passes on a stream of large, new buffers, and has the dead ones collected meanwhile. They hardly fill the young
 * generation, so V8 would let them pile up until they cause a full collection, which is far more work.
 */
export async function* collectingBehind<Chunk extends Uint8Array>(
  source: AsyncIterable<Chunk>,
): AsyncGenerator<Chunk, void, void> {
  let bytes = 0;
  for await (const chunk of source) {
    yield chunk;
    bytes += chunk.length;
    if (bytes < stepBytes) continue;
    bytes = 0;
    collectGarbage("young");
  }
}
