import koffi from "koffi";

/** M_MMAP_THRESHOLD of malloc.h. */
const mmapThreshold = -3;
/** The initial value in glibc. It must be above 64 KiB, the size of Node's buffers for sockets and pipes. */
const mappingThresholdBytes = 128 * 1024;

/** How often the size of the process is checked, and by how much it must have grown. */
const trimEveryMs = 20_000;
const grownBytesMin = 4 * 1024 * 1024;
/** With a larger heap, malloc_trim(3) blocks other threads for 100 to 200 ms instead of 10. */
const trimmedHeapBytesMax = 128 * 1024 * 1024;

/**
 * Makes the memory that malloc(3) has freed return to the system. Blocks of 128 KiB and more get mmap(2): by default,
 * glibc raises this threshold after the first larger block was freed, and then keeps a quarter of the memory of a large
 * manager. Smaller blocks leave holes, of which builds and pulls make some 40 MB, so those are trimmed now and then.
 */
export function returnFreedMemory(): void {
  ofGlibc("int mallopt(int param, int value)")?.(mmapThreshold, mappingThresholdBytes);
  const trim = ofGlibc("int malloc_trim(size_t pad)");
  let leastBytes = 0;
  setInterval(() => {
    const { rss, heapUsed } = process.memoryUsage();
    leastBytes = Math.min(leastBytes, rss);
    if (rss < leastBytes + grownBytesMin || heapUsed > trimmedHeapBytesMax) return;
    trim?.async(0, () => {
      leastBytes = process.memoryUsage.rss();
    });
  }, trimEveryMs).unref();
}

/** Undefined with another C library. */
function ofGlibc(
  declaration: string,
): ReturnType<ReturnType<typeof koffi.load>["func"]> | undefined {
  try {
    return koffi.load(null).func(declaration);
  } catch {
    return undefined;
  }
}
