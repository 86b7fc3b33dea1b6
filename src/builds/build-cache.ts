import { KeyedMutex } from "../base/async/keyed-mutex.ts";
import { errorMessage } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import type { Buildah } from "../image/build/buildah/buildah.ts";

type Storage = Pick<Buildah, "clear" | "removeLeftovers" | "sizeBytes">;

/** Maintains buildah's storage, which is only possible while no build uses it. */
export class BuildCache {
  readonly #storage: Storage;
  readonly #bytesMax: number;
  readonly #log: Logger;
  /** Keeps builds from starting during maintenance. */
  readonly #lock = new KeyedMutex();
  #users = 0;
  #hasLeftovers = false;
  #mustClear = false;
  #isMeasureQueued = false;

  constructor(storage: Storage, bytesMax: number, log: Logger) {
    this.#storage = storage;
    this.#bytesMax = bytesMax;
    this.#log = log;
  }

  get isInUse(): boolean {
    return this.#users > 0;
  }

  /** Runs a build. Afterwards the cache is measured in the background, and discarded if it is above its limit. */
  async use<T>(build: () => Promise<T>): Promise<T> {
    await this.maintain(async () => {
      this.#users += 1;
    });
    try {
      return await build();
    } finally {
      this.#users -= 1;
      await this.#tidy();
      void this.#enforceLimit().catch((error: unknown) => this.#warn(error));
    }
  }

  /** Lets no build start until `work` has ended. Its error is only logged. */
  async maintain(work: () => Promise<void>): Promise<void> {
    await this.#lock.run("storage", work).catch((error: unknown) => this.#warn(error));
  }

  /** Has the containers of a killed buildah removed when the last running build ends. */
  noteKilledBuild(): void {
    this.#hasLeftovers = true;
  }

  /** Has the whole cache removed when the last running build ends. */
  discard(): void {
    this.#mustClear = true;
  }

  /** Removes the cache unless a build is running, and returns the freed bytes. */
  async prune(): Promise<number> {
    return await this.#lock.run("storage", async () => {
      if (this.#users > 0) return 0;
      const bytes = await this.#storage.sizeBytes();
      await this.#storage.clear();
      return bytes;
    });
  }

  async #enforceLimit(): Promise<void> {
    if (this.#isMeasureQueued || this.#users > 0) return;
    this.#isMeasureQueued = true;
    await this.#lock.run("measure", async () => {
      this.#isMeasureQueued = false;
      const bytes = await this.#storage.sizeBytes();
      if (bytes <= this.#bytesMax) return;
      this.#log.info(
        { bytes },
        "removing the build cache, which is larger than --build-cache-size",
      );
      this.discard();
      await this.#tidy();
    });
  }

  async #tidy(): Promise<void> {
    const storage = this.#storage;
    await this.maintain(async () => {
      if (this.#users > 0) return;
      if (this.#mustClear) await storage.clear();
      else if (this.#hasLeftovers) await storage.removeLeftovers().catch(() => storage.clear());
      this.#mustClear = false;
      this.#hasLeftovers = false;
    });
  }

  #warn(error: unknown): void {
    this.#log.warn({ err: errorMessage(error) }, "could not clean up the build cache");
  }
}
