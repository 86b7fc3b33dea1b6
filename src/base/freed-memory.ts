import koffi from "koffi";

/** M_MMAP_THRESHOLD of malloc.h. */
const mmapThresholdParameter = -3;
/** M_ARENA_MAX of malloc.h. */
const arenaMaxParameter = -8;
/** The initial value in glibc. It must be above 64 KiB, the size of Node's buffers for sockets and pipes. */
const mmapThresholdBytes = 128 * 1024;

/** Node's default is 64 KiB. */
const bufferPoolBytes = 8 * 1024;

/** How often RSS is checked, and how much it must have grown to trigger a trim. */
const trimEveryMs = 20_000;
const grownBytesMin = 4 * 1024 * 1024;
/** With a larger heap, malloc_trim(3) blocks other threads for 100 to 200 ms instead of 10. */
const trimmedHeapBytesMax = 128 * 1024 * 1024;

/**
 * Makes malloc(3) return freed memory to the OS, in three ways. First, it pins the mmap threshold at 128 KiB: by default
 * glibc raises the threshold once a larger block is freed, and the retained blocks then make up a quarter of a large
 * manager's memory. Second, it makes threads share the existing arenas, each of which retains freed blocks of its own.
 * Third, it periodically trims the fragmentation left by smaller blocks (about 40 MB after builds and pulls).
 */
export function returnFreedMemory(): void {
  const mallopt = loadGlibcFunction("int mallopt(int param, int value)");
  mallopt?.(mmapThresholdParameter, mmapThresholdBytes);
  if (process.env["MALLOC_ARENA_MAX"] === undefined) mallopt?.(arenaMaxParameter, 1);
  const trim = loadGlibcFunction("int malloc_trim(size_t pad)");
  // The lowest RSS since the last trim. It starts at 0, so that the first check counts as growth.
  let lowestRssBytes = 0;
  setInterval(() => {
    const { rss, heapUsed } = process.memoryUsage();
    lowestRssBytes = Math.min(lowestRssBytes, rss);
    if (rss < lowestRssBytes + grownBytesMin || heapUsed > trimmedHeapBytesMax) return;
    trim?.async(0, () => {
      lowestRssBytes = process.memoryUsage.rss();
    });
  }, trimEveryMs).unref();
}

/** Small buffers are slices of a pool, and one that stays in a cache retains its whole pool. */
export function useSmallBufferPools(): void {
  Buffer.poolSize = bufferPoolBytes;
}

/** Returns undefined if the C library is not glibc. */
function loadGlibcFunction(
  declaration: string,
): ReturnType<ReturnType<typeof koffi.load>["func"]> | undefined {
  try {
    return koffi.load(null).func(declaration);
  } catch {
    return undefined;
  }
}
