import { extname } from "node:path";
import { CallThread } from "../../base/async/call-thread.ts";
import { SharedBuffers, slotBytes, streamToThread } from "../../base/async/thread-stream.ts";
import type { LayerThreadMethods } from "./layer-thread-main.ts";
import { type OutlinePaths, sizeBytes } from "./outline-file.ts";
import type { ScannedLayer } from "./scan.ts";
import type { UnpackOptions } from "./unpack.ts";

/** In a bundled build, the thread's bundle is next to the daemon's. */
const program = new URL(`layer-thread-main${extname(import.meta.url)}`, import.meta.url);

/**
 * Reads and writes layer files with synchronous calls in a worker thread, because a round trip through Node's thread
 * pool costs several times as much as most system calls (decision 0071).
 *
 * Bytes are copied with `fill`, since `copy` and `set` work byte by byte on shared memory.
 */
export class LayerThread {
  readonly #thread: CallThread<LayerThreadMethods>;
  readonly #buffers = new SharedBuffers();

  constructor(idleMs = 2_000) {
    this.#thread = new CallThread(program, idleMs);
  }

  /** Starts the thread early, when a layer is expected soon. */
  prepare(): void {
    this.#thread.prepare();
  }

  /** Runs `unpackLayer` in the thread. Once this resolves or rejects, the thread has stopped writing. */
  async unpack(
    source: AsyncIterable<Uint8Array>,
    root: string,
    options: UnpackOptions = {},
  ): Promise<number> {
    return await streamToThread(source, this.#buffers, (stream) =>
      this.#thread.call("unpack", { ...stream, root, options }, [stream.port]),
    );
  }

  /** Runs `scanLayer`. */
  async scan(paths: OutlinePaths, signal: AbortSignal): Promise<ScannedLayer> {
    const stop = new Int32Array(new SharedArrayBuffer(4));
    const onAbort = (): void => void Atomics.store(stop, 0, 1);
    signal.throwIfAborted();
    signal.addEventListener("abort", onAbort);
    try {
      return await this.#thread.call("scan", { paths, stop });
    } finally {
      signal.removeEventListener("abort", onAbort);
    }
  }

  /** Reassembles a tar stream from its outline (headers) and unpacked files, starting at byte `start`. */
  async *assemble(paths: OutlinePaths, start: number): AsyncGenerator<Buffer, void, void> {
    const shared = this.#buffers.acquire();
    const first = { position: sizeBytes, skip: start }; // The records follow the outline's size field.
    let filled = this.#thread.call("assemble", { paths, cursor: first, shared });
    for (;;) {
      const { length, next: cursor } = await filled;
      const chunks: Buffer[] = [];
      for (let offset = 0; offset < length; offset += slotBytes) {
        const part = Buffer.from(shared, offset, Math.min(slotBytes, length - offset));
        chunks.push(Buffer.allocUnsafe(part.length).fill(part));
      }
      const isAtEnd = length < shared.byteLength;
      if (isAtEnd) {
        this.#buffers.release(shared);
        return yield* chunks;
      }
      filled = this.#thread.call("assemble", { paths, cursor, shared });
      filled.catch(() => {}); // The consumer may stop before this prefetch is awaited.
      yield* chunks;
    }
  }
}
