import { extname } from "node:path";
import { MessageChannel } from "node:worker_threads";
import { CallThread } from "../../base/async/call-thread.ts";
import type { ArchiveMessage, LayerThreadMethods } from "./layer-thread-main.ts";
import { type OutlinePaths, sizeBytes } from "./outline-file.ts";
import type { ScannedLayer } from "./scan.ts";
import type { UnpackOptions } from "./unpack.ts";

const slotBytes = 256 * 1024;
/** How far the source of an archive may be ahead of the disk. Beyond it, the source is not read. */
const slots = 8;
/** The bundle of the daemon has that of the thread beside it. */
const program = new URL(`layer-thread-main${extname(import.meta.url)}`, import.meta.url);

/**
 * Reads and writes the files of layers in a thread that may block. A trip through Node's thread pool costs several
 * times as much as most system calls (decision 0071).
 *
 * Bytes are copied by `fill`, because `copy` and `set` take them one by one when the memory is shared.
 */
export class LayerThread {
  readonly #thread: CallThread<LayerThreadMethods>;
  /** Shared memory does not make V8 collect garbage, so that of many layers would pile up unless it is reused. */
  readonly #unused: WeakRef<SharedArrayBuffer>[] = [];

  constructor(idleMs = 2_000) {
    this.#thread = new CallThread(program, idleMs);
  }

  /** Says that a layer is about to come. */
  prepare(): void {
    this.#thread.prepare();
  }

  /** Runs `unpackLayer`. When it has ended, in whatever way, nothing more is written. */
  async unpack(
    source: AsyncIterable<Uint8Array>,
    root: string,
    options: UnpackOptions = {},
  ): Promise<number> {
    const { port1, port2: port } = new MessageChannel();
    const shared = this.#memory();
    const memory = Buffer.from(shared);
    const unpacked = this.#thread.call("unpack", { shared, port, root, options }, [port]);
    const send = (message: ArchiveMessage): void => port1.postMessage(message);
    let [sent, returned, length, hasEnded] = [0, 0, 0, false];
    let wake = (): void => {};
    const onEnd = (): void => {
      hasEnded = true;
      wake();
    };
    const ended = unpacked.then(onEnd, onEnd);
    port1.on("message", () => {
      returned += 1;
      wake();
    });
    const start = (): number => (sent % slots) * slotBytes;
    try {
      for await (const chunk of source) {
        for (let rest = chunk; rest.length > 0 && !hasEnded; ) {
          const count = Math.min(rest.length, slotBytes - length);
          memory.fill(rest, start() + length, start() + length + count);
          [rest, length] = [rest.subarray(count), length + count];
          if (length < slotBytes) break;
          send({ start: start(), length });
          [sent, length] = [sent + 1, 0];
          if (sent - returned < slots) continue;
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
        if (hasEnded) break;
      }
      send({ start: start(), length });
      send("end");
      return await unpacked;
    } finally {
      send("abort");
      await ended;
      port1.close();
      this.#unused.push(new WeakRef(shared));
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

  /** Puts an archive together again, from byte `start` on. */
  async *assemble(paths: OutlinePaths, start: number): AsyncGenerator<Buffer, void, void> {
    const shared = this.#memory();
    const first = { position: sizeBytes, skip: start };
    for (let filled = this.#thread.call("assemble", { paths, cursor: first, shared }); ; ) {
      const { length, next: cursor } = await filled;
      const chunks: Buffer[] = [];
      for (let at = 0; at < length; at += slotBytes) {
        const part = Buffer.from(shared, at, Math.min(slotBytes, length - at));
        chunks.push(Buffer.allocUnsafe(part.length).fill(part));
      }
      if (length < shared.byteLength) {
        this.#unused.push(new WeakRef(shared));
        return yield* chunks;
      }
      filled = this.#thread.call("assemble", { paths, cursor, shared });
      filled.catch(() => {}); // The reader may leave before it needs the next bytes.
      yield* chunks;
    }
  }

  #memory(): SharedArrayBuffer {
    return this.#unused.pop()?.deref() ?? new SharedArrayBuffer(slots * slotBytes);
  }
}
