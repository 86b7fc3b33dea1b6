import { createHash } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { type FileHandle, open, rm } from "node:fs/promises";
import { ClusterError } from "../../base/errors.ts";
import { streamChunkBytes } from "../../base/young-garbage.ts";
import type { ContentStore } from "../content-store.ts";

/** A blob that is being received. Any source can continue it, and it can be read meanwhile. */
export class PartialBlob {
  readonly changes = new EventEmitter().setMaxListeners(0);
  readonly #digest: string;
  readonly #content: ContentStore;
  #file: { readonly path: string; readonly handle: FileHandle } | undefined;
  #hash = createHash("sha256");
  #size = 0;
  #state: "arriving" | "verified" | "stored" = "arriving";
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
   * Appends the rest of the blob, which has `size` bytes in all. When `chunks` fails, what has arrived is kept. A wrong
   * size or digest discards it, and throws DATA_LOSS.
   */
  async complete(size: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    if (this.#state !== "arriving") return;
    const path = this.#content.temporaryPath();
    this.#file ??= { path, handle: await open(path, "wx+", 0o600) };
    const { handle } = this.#file;
    for await (const chunk of chunks) {
      if (this.#size + chunk.length > size) await this.#refuse(`it has more than ${size} bytes`);
      for (let at = 0; at < chunk.length; ) {
        at += (await handle.write(chunk, at, chunk.length - at, this.#size + at)).bytesWritten;
      }
      this.#hash.update(chunk);
      this.#size += chunk.length;
      this.changes.emit("change");
    }
    if (this.#size !== size) await this.#refuse(`it has ${this.#size} bytes, expected ${size}`);
    const found = `sha256:${this.#hash.digest("hex")}`;
    if (found !== this.#digest) await this.#refuse(`its digest is ${found}`);
    this.#state = "verified";
    this.changes.emit("change");
  }

  /** Moves the complete blob to the content store, unless that has it. Readers go on there. */
  async store(): Promise<void> {
    if (this.#file !== undefined && !(await this.#content.has(this.#digest))) {
      await this.#file.handle.datasync();
      await this.#content.adopt(this.#file.path, this.#digest);
    }
    this.#state = "stored";
    this.changes.emit("change");
    await this.close();
  }

  /** Reads the blob as fast as it arrives, and ends only when it is verified. Throws when it turns out damaged. */
  async *read(start: number, signal: AbortSignal): AsyncGenerator<Buffer, void, void> {
    const restarts = this.#restarts;
    for (let offset = start; ; ) {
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

  async #refuse(reason: string): Promise<never> {
    this.#size = 0;
    this.#hash = createHash("sha256");
    this.#restarts += 1;
    this.changes.emit("change");
    await this.close();
    throw new ClusterError("DATA_LOSS", `layer ${this.#digest} arrived damaged: ${reason}`);
  }
}
