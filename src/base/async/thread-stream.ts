import { on } from "node:events";
import { MessageChannel, type MessagePort } from "node:worker_threads";
import { untilAborted } from "./deadline.ts";

/** The unit in which bytes are handed to a thread. */
export const slotBytes = 256 * 1024;
/** The number of slots in the ring buffer. When all are full, reading from the source pauses. */
const slots = 8;

/** Bytes that are streamed through shared memory. The thread acknowledges each message when it has used its bytes. */
export interface ThreadStream {
  readonly shared: SharedArrayBuffer;
  /** Must be transferred to the thread. */
  readonly port: MessagePort;
}

/** The location of the next chunk in shared memory, or the end of the stream. */
type Message = { readonly start: number; readonly length: number } | "end" | "abort";

/** A pool of shared buffers. They do not trigger V8's garbage collector, so they would pile up if not reused. */
export class SharedBuffers {
  readonly #free: WeakRef<SharedArrayBuffer>[] = [];

  acquire(): SharedArrayBuffer {
    return this.#free.pop()?.deref() ?? new SharedArrayBuffer(slots * slotBytes);
  }

  release(shared: SharedArrayBuffer): void {
    this.#free.push(new WeakRef(shared));
  }
}

/**
 * Streams `source` to a method of a thread, which `call` starts and which reads with `readThreadStream`. Settles only
 * after that method has, and does not wait for an idle source if the method fails or `signal` aborts.
 */
export async function streamToThread<Result>(
  source: AsyncIterable<Uint8Array>,
  buffers: SharedBuffers,
  call: (stream: ThreadStream) => Promise<Result>,
  signal = new AbortController().signal,
): Promise<Result> {
  const { port1, port2: port } = new MessageChannel();
  const shared = buffers.acquire();
  const ring = new Ring(shared, port1);
  const result = call({ shared, port });
  const stopped = result.catch(() => {}).then(() => ring.stop());
  try {
    await untilAborted(Promise.race([ring.feed(source), stopped]), signal);
    return await result;
  } finally {
    port1.postMessage("abort" satisfies Message); // has no effect after "end"
    await stopped;
    port1.close();
    buffers.release(shared);
  }
}

/** The thread's side of `streamToThread`. A chunk is valid until the next one is requested. */
export async function* readThreadStream({ shared, port }: ThreadStream): AsyncGenerator<Buffer> {
  for await (const [message] of on(port, "message") as AsyncIterable<[Message]>) {
    if (message === "end") return;
    if (message === "abort") throw new Error("the source of the stream has failed");
    yield Buffer.from(shared, message.start, message.length);
    port.postMessage(null);
  }
}

class Ring {
  readonly #memory: Buffer;
  readonly #port: MessagePort;
  #sentSlots = 0;
  #acknowledgedSlots = 0;
  /** Of the current slot. */
  #filledBytes = 0;
  #isStopped = false;
  #wake = (): void => {};

  constructor(shared: SharedArrayBuffer, port: MessagePort) {
    this.#memory = Buffer.from(shared);
    this.#port = port;
    port.on("message", () => {
      this.#acknowledgedSlots += 1;
      this.#sendIfIdle();
      this.#wake();
    });
  }

  async feed(source: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const chunk of source) {
      for (let rest = chunk; rest.length > 0 && !this.#isStopped;) {
        const count = Math.min(rest.length, slotBytes - this.#filledBytes);
        const offset = this.#slotStart() + this.#filledBytes;
        // `copy` and `set` work byte by byte on shared memory.
        this.#memory.fill(rest, offset, offset + count);
        rest = rest.subarray(count);
        this.#filledBytes += count;
        if (this.#filledBytes === slotBytes) this.#send();
        if (this.#sentSlots - this.#acknowledgedSlots < slots) continue;
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
      if (this.#isStopped) return;
      this.#sendIfIdle();
    }
    this.#send();
    this.#port.postMessage("end" satisfies Message);
  }

  stop(): void {
    this.#isStopped = true;
    this.#wake();
  }

  // The source may pause for any time, so an idle thread does not wait for a full slot.
  #sendIfIdle(): void {
    if (this.#sentSlots === this.#acknowledgedSlots) this.#send();
  }

  #send(): void {
    if (this.#filledBytes === 0) return;
    const message: Message = { start: this.#slotStart(), length: this.#filledBytes };
    this.#port.postMessage(message);
    this.#sentSlots += 1;
    this.#filledBytes = 0;
  }

  #slotStart(): number {
    return (this.#sentSlots % slots) * slotBytes;
  }
}
