import { createHash } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { type FileHandle, open, rm } from "node:fs/promises";
import { ClusterError } from "../../base/errors.ts";
import { streamChunkBytes } from "../../base/young-garbage.ts";
import type { ContentStore } from "../content-store.ts";

/** A blob that is being downloaded. The download can be resumed from any source, and read while in progress. */
export class PartialBlob {
  readonly changes = new EventEmitter().setMaxListeners(0);
  readonly #digest: string;
  readonly #content: ContentStore;
  #file: { readonly path: string; readonly handle: FileHandle } | undefined;
  #hash = createHash("sha256");
  #size = 0;
  #state: "arriving" | "verified" | "stored" = "arriving";
  /** How often the data was discarded as damaged. A change tells readers that what they have read is invalid. */
  #restarts = 0;

  constructor(digest: string, content: ContentStore) {
    this.#digest = digest;
    this.#content = content;
  }

  /** The bytes that have arrived. */
  get size(): number {
    return this.#size;
  }

  get isStored(): boolean {
    return this.#state === "stored";
  }

  /**
   * Appends the rest of the blob, whose total length is `size`. If `chunks` fails, the data so far is kept for
   * resuming. A wrong size or digest discards the data and throws DATA_LOSS.
   */
  async complete(size: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    if (this.#state !== "arriving") return;
    const path = this.#content.temporaryPath();
    this.#file ??= { path, handle: await open(path, "wx+", 0o600) };
    const { handle } = this.#file;
    for await (const chunk of chunks) {
      if (this.#size + chunk.length > size)
        await this.#discardAndThrow(`it has more than ${size} bytes`);
      for (let written = 0; written < chunk.length;) {
        const position = this.#size + written;
        const result = await handle.write(chunk, written, chunk.length - written, position);
        written += result.bytesWritten;
      }
      this.#hash.update(chunk);
      this.#size += chunk.length;
      this.changes.emit("change");
    }
    if (this.#size !== size)
      await this.#discardAndThrow(`it has ${this.#size} bytes, expected ${size}`);
    const found = `sha256:${this.#hash.digest("hex")}`;
    if (found !== this.#digest) await this.#discardAndThrow(`its digest is ${found}`);
    this.#state = "verified";
    this.changes.emit("change");
  }

  /**
   * Moves the complete blob into the content store, unless it is already there. Active readers continue from the store.
   */
  async store(): Promise<void> {
    if (this.#file !== undefined && !(await this.#content.has(this.#digest))) {
      await this.#file.handle.datasync();
      await this.#content.adopt(this.#file.path, this.#digest);
    }
    this.#state = "stored";
    this.changes.emit("change");
    await this.close();
  }

  /** Streams the blob as it downloads, finishing only once it is verified. Throws if verification fails. */
  async *read(start: number, signal: AbortSignal): AsyncGenerator<Buffer, void, void> {
    const restarts = this.#restarts;
    for (let offset = start; ;) {
      signal.throwIfAborted();
      if (this.#restarts !== restarts) {
        throw new ClusterError("UNAVAILABLE", `layer ${this.#digest} arrived damaged`);
      }
      if (this.#state === "stored") return yield* this.#content.stream(this.#digest, offset);
      if (this.#file !== undefined && offset < this.#size) {
        const buffer = Buffer.allocUnsafe(Math.min(streamChunkBytes, this.#size - offset));
        const { bytesRead } = await this.#file.handle.read(buffer, 0, buffer.length, offset);
        offset += bytesRead;
        yield buffer.subarray(0, bytesRead);
      } else if (this.#state === "verified") return;
      else await once(this.changes, "change", { signal }).catch(() => {});
    }
  }

  /** Removes the temporary file. */
  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    if (file === undefined) return;
    await file.handle.close();
    await rm(file.path, { force: true });
  }

  async #discardAndThrow(reason: string): Promise<never> {
    this.#size = 0;
    this.#hash = createHash("sha256");
    this.#restarts += 1;
    this.changes.emit("change");
    await this.close();
    throw new ClusterError("DATA_LOSS", `layer ${this.#digest} arrived damaged: ${reason}`);
  }
}
