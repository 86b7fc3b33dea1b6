import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import type { ContentStore } from "../content-store.ts";
import { PartialBlob } from "./partial-blob.ts";

/** The blobs that this node is receiving, for whatever image and from whatever source. */
export class Arrivals {
  /** By digest: only one fetch at a time writes a blob. */
  readonly turns = new KeyedMutex();
  readonly #content: ContentStore;
  readonly #open = new Map<string, { readonly blob: PartialBlob; users: number }>();

  constructor(content: ContentStore) {
    this.#content = content;
  }

  /** Each call needs one of `leave`. */
  join(digest: string): PartialBlob {
    const entry = this.#open.get(digest) ?? {
      blob: new PartialBlob(digest, this.#content),
      users: 0,
    };
    this.#open.set(digest, entry);
    entry.users += 1;
    return entry.blob;
  }

  /** What has arrived of an incomplete blob is removed when its last user leaves. */
  async leave(digest: string): Promise<void> {
    const entry = this.#open.get(digest);
    if (entry === undefined) return;
    entry.users -= 1;
    if (entry.users > 0) return;
    this.#open.delete(digest);
    await entry.blob.close();
  }
}
