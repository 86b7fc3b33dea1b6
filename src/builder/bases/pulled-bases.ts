import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import { writeFileAtomic } from "../../base/atomic-file.ts";
import { readJsonRecord } from "../../base/json-record.ts";
import type { ImageStore } from "../../image/image-store.ts";

/** What a tag meant in its registry at some time. */
export interface PulledBase {
  readonly id: string;
  readonly atMs: number;
}

/**
 * Remembers the images that builds have pulled without moving the node's tag, which containers use and which has only
 * one platform. An entry lasts as long as its image.
 */
export class PulledBases {
  readonly #path: string;
  readonly #images: Pick<ImageStore, "find" | "update">;
  readonly #mutex = new KeyedMutex();

  constructor(path: string, images: Pick<ImageStore, "find" | "update">) {
    this.#path = path;
    this.#images = images;
  }

  /** `key` stands for a tag and a platform. */
  async get(key: string): Promise<PulledBase | undefined> {
    return (await this.#read()).get(key);
  }

  /** The image that this one replaces is left to the collector, unless it has a tag. */
  async set(key: string, base: PulledBase): Promise<void> {
    await this.#mutex.run("", async () => {
      const all = await this.#read();
      const former = all.get(key);
      await writeFileAtomic(this.#path, JSON.stringify([...all.set(key, base)]), 0o600);
      if (former && ![...all.values()].some(({ id }) => id === former.id))
        await this.#images.update(former.id, (image) => ({ ...image, isSpare: true }));
    });
  }

  async #read(): Promise<Map<string, PulledBase>> {
    // The registries tell again what a missing or damaged file has lost.
    return await readJsonRecord<[string, PulledBase][]>(this.#path)
      .then((entries) => new Map(entries?.filter(([, { id }]) => this.#images.find(id))))
      .catch(() => new Map());
  }
}
