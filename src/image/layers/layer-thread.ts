import { extname } from "node:path";
import { MessageChannel } from "node:worker_threads";
import { CallThread } from "../../base/async/call-thread.ts";
import type { ArchiveMessage, LayerThreadMethods } from "./layer-thread-main.ts";
import { type OutlinePaths, sizeBytes } from "./outline-file.ts";
import type { ScannedLayer } from "./scan.ts";
import type { UnpackOptions } from "./unpack.ts";

const slotBytes = 256 * 1024;
/** The number of slots in the shared ring buffer. When all are full, reading from the source pauses. */
const slots = 8;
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
  /** A pool of shared buffers. They do not trigger V8's garbage collector, so they would pile up if not reused. */
  readonly #bufferPool: WeakRef<SharedArrayBuffer>[] = [];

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
    const { port1, port2: port } = new MessageChannel();
    const shared = this.#acquireBuffer();
    const memory = Buffer.from(shared);
    const unpacked = this.#thread.call("unpack", { shared, port, root, options }, [port]);
    const send = (message: ArchiveMessage): void => port1.postMessage(message);
    let sentSlots = 0;
    let acknowledgedSlots = 0;
    let filledBytes = 0; // of the current slot
    let hasEnded = false;
    let wake = (): void => {};
    const onEnd = (): void => {
      hasEnded = true;
      wake();
    };
    const ended = unpacked.then(onEnd, onEnd);
    port1.on("message", () => {
      acknowledgedSlots += 1;
      wake();
    });
    const slotStart = (): number => (sentSlots % slots) * slotBytes;
    try {
      for await (const chunk of source) {
        for (let rest = chunk; rest.length > 0 && !hasEnded;) {
          const count = Math.min(rest.length, slotBytes - filledBytes);
          const offset = slotStart() + filledBytes;
          memory.fill(rest, offset, offset + count);
          rest = rest.subarray(count);
          filledBytes += count;
          if (filledBytes < slotBytes) break;
          send({ start: slotStart(), length: filledBytes });
          sentSlots += 1;
          filledBytes = 0;
          if (sentSlots - acknowledgedSlots < slots) continue;
          // The ring is full. Wait until the thread frees a slot, or stops unpacking.
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
        if (hasEnded) break;
      }
      send({ start: slotStart(), length: filledBytes });
      send("end");
      return await unpacked;
    } finally {
      send("abort"); // has no effect after "end"
      await ended;
      port1.close();
      this.#bufferPool.push(new WeakRef(shared));
    }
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
    const shared = this.#acquireBuffer();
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
        this.#bufferPool.push(new WeakRef(shared));
        return yield* chunks;
      }
      filled = this.#thread.call("assemble", { paths, cursor, shared });
      filled.catch(() => {}); // The consumer may stop before this prefetch is awaited.
      yield* chunks;
    }
  }

  #acquireBuffer(): SharedArrayBuffer {
    return this.#bufferPool.pop()?.deref() ?? new SharedArrayBuffer(slots * slotBytes);
  }
}
