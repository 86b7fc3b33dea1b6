import { streamChunkBytes } from "../../../base/young-garbage.ts";

/** Further logs of a search wait for their turn. */
export const buffersMax = 4;

/** The buffers that the logs of one search share, so that its memory does not grow with the number of tasks. */
export class ChunkBuffers {
  readonly #free: Uint8Array[] = [];
  readonly #waiting: ((buffer: Uint8Array) => void)[] = [];
  #count = 0;

  async take(): Promise<Uint8Array> {
    const free = this.#free.pop();
    if (free) return free;
    if (this.#count === buffersMax) return await new Promise((give) => this.#waiting.push(give));
    this.#count += 1;
    return new Uint8Array(streamChunkBytes);
  }

  giveBack(buffer: Uint8Array): void {
    const next = this.#waiting.shift();
    if (next) next(buffer);
    else this.#free.push(buffer);
  }
}
