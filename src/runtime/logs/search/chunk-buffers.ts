import { streamChunkBytes } from "../../../base/young-garbage.ts";

/** When all buffers are in use, the search's other logs wait for one. */
export const buffersMax = 4;

/** A buffer pool shared by all logs in one search, so that memory use does not grow with the number of tasks. */
export class ChunkBuffers {
  readonly #free: Buffer[] = [];
  readonly #waiting: ((buffer: Buffer) => void)[] = [];
  #count = 0;

  async acquire(): Promise<Buffer> {
    const free = this.#free.pop();
    if (free) return free;
    if (this.#count === buffersMax)
      return await new Promise((resolve) => this.#waiting.push(resolve));
    this.#count += 1;
    return Buffer.allocUnsafeSlow(streamChunkBytes);
  }

  release(buffer: Buffer): void {
    const next = this.#waiting.shift();
    if (next) next(buffer);
    else this.#free.push(buffer);
  }
}
