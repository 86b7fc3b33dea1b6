import { readdir, rmdir } from "node:fs/promises";
import { join } from "node:path";
import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { removeFolder } from "../../image/folders.ts";
import type { ImageStore } from "../../image/image-store.ts";
import type { BuildCacheUsage, PruneFilter } from "../../model/images/build-request.ts";
import type { CacheEntry } from "../context/cache-entry.ts";
import { ContextCache } from "../context/context-cache.ts";
import { CacheMounts } from "./cache-mounts.ts";
import { Claims } from "./claims.ts";
import { staleEntries } from "./stale-entries.ts";

export interface BuildCacheDeps {
  readonly images: ImageStore;
  readonly clock: Clock;
  readonly log: Logger;
}

/** `isShared` is true if an image uses the same layer, so that removing the entry frees no space. */
type Entry = CacheEntry & { readonly isShared?: boolean };

/** A node's build cache: step results, cache mounts and build contexts (decision 0112). */
export class BuildCache {
  readonly mounts: CacheMounts;
  readonly contexts: ContextCache;
  /** The keys of the steps that are running, so that a second build waits for their results. */
  readonly running = new Claims();
  readonly #folder: string;
  readonly #deps: BuildCacheDeps;
  readonly #lock = new KeyedMutex();
  readonly #enforceLimit: CoalescedRun;
  #runningBuilds = 0;

  constructor(dataRoot: string, bytesMax: number, deps: BuildCacheDeps) {
    const { images, clock, log } = deps;
    this.#folder = join(dataRoot, "build/cache");
    this.#deps = deps;
    this.mounts = new CacheMounts(join(this.#folder, "mounts"), clock);
    const folder = join(dataRoot, "build/contexts");
    this.contexts = new ContextCache({ folder, thread: images.content.thread, clock });
    this.#enforceLimit = new CoalescedRun(async () => {
      await images.steps.save();
      const bytes = await this.prune({ targetBytes: bytesMax });
      if (bytes > 0) log.info({ bytes }, "removed the oldest build cache above --build-cache-size");
    });
  }

  /** Removes all that is stored beside the cache mounts, such as a cache in another layout. */
  async removeUnknownFolders(): Promise<void> {
    for (const name of await readdir(this.#folder).catch(() => []))
      if (name !== "mounts") await removeFolder(join(this.#folder, name));
  }

  /** Runs a build. Afterwards the cache is saved and brought below its limit in the background. */
  async use<T>(build: () => Promise<T>): Promise<T> {
    // The lock keeps a build from starting while `prune` removes the empty cache folders.
    await this.#lock.run("folder", async () => {
      this.#runningBuilds += 1;
    });
    try {
      return await build();
    } finally {
      this.#runningBuilds -= 1;
      this.#enforceLimit.request().catch((error: unknown) => {
        this.#deps.log.warn({ err: errorMessage(error) }, "could not clean up the build cache");
      });
    }
  }

  async usage(): Promise<BuildCacheUsage> {
    const entries = await this.#entries();
    const times = entries.length > 0 ? entries : [{ createdMs: 0, usedMs: 0 }];
    return {
      ...sizeOf(entries),
      createdMs: Math.min(...times.map(({ createdMs }) => createdMs)),
      lastUsedMs: Math.max(...times.map(({ usedMs }) => usedMs)),
      isInUse: this.#runningBuilds > 0,
    };
  }

  /** Removes matching entries, except those that a running build uses. Returns the bytes removed. */
  async prune(filter: PruneFilter = {}): Promise<number> {
    const { images } = this.#deps;
    return await this.#lock.run("prune", async () => {
      const stale = staleEntries(await this.#entries(), filter);
      if (stale.length === 0) return 0;
      for (const entry of stale) await entry.remove();
      // Collect garbage first, because a full disk has no space for saving the step index. The index may safely refer
      // to layers that are gone.
      await images.collectGarbage();
      await images.steps.save();
      await this.#lock.run("folder", async () => {
        if (this.#runningBuilds > 0) return;
        // This succeeds only for empty folders.
        for (const path of [join(this.#folder, "mounts"), this.#folder])
          await rmdir(path).catch(() => {});
      });
      return sizeOf(stale).bytes;
    });
  }

  async #entries(): Promise<Entry[]> {
    const { images } = this.#deps;
    const others = [...(await this.mounts.entries()), ...(await this.contexts.entries())];
    const imageLayers = new Set(images.list().flatMap(({ layers }) => layers));
    const counted = new Set<string | undefined>();
    // If several steps share a layer, count its size only for the step that would be evicted last.
    const steps = images.steps
      .list()
      .toSorted((a, b) => b.usedMs - a.usedMs)
      .map((step) => {
        const diffId = step.layer?.diffId;
        const bytes = counted.has(diffId) ? 0 : step.diskBytes;
        counted.add(diffId);
        const isShared = imageLayers.has(diffId ?? "");
        const remove = async () => {
          if (!images.steps.isInUse(step)) images.steps.remove(step);
        };
        const { createdMs, usedMs } = step;
        return { bytes, createdMs, usedMs, isShared, isInUse: images.steps.isInUse(step), remove };
      });
    return [...steps, ...others];
  }
}

function sizeOf(entries: readonly Entry[]): { bytes: number; sharedBytes: number } {
  const sum = (subset: readonly Entry[]) => subset.reduce((total, { bytes }) => total + bytes, 0);
  return { bytes: sum(entries), sharedBytes: sum(entries.filter(({ isShared }) => isShared)) };
}
