import { KeyedMutex } from "../base/async/keyed-mutex.ts";
import { pollDelayMs } from "../base/async/poll-delay.ts";
import type { Clock, Timer } from "../base/clock.ts";
import { errorMessage, isClusterError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import type { StoredImage } from "../image/image-index.ts";
import { isSpare } from "../image/spare-images.ts";
import type { Builder } from "../model/images/build-request.ts";
import { dropLeftOverTags, releasedBuilds } from "./deploy-tags.ts";
import type { EndedTasks } from "./ended-tasks.ts";
import {
  type CollectorOptions,
  cacheThresholdFactor,
  type Disk,
  isDiskLow,
  keepsSpaceFree,
} from "./free-space-thresholds.ts";
import { type UnneededImagesDeps, unneededImages } from "./unneeded-images.ts";

const checkEveryMs = 2_000;
/** Backoff after an attempt that did not free enough space, since each attempt queries the leader. */
const retryMs = 10_000;
/** The age-based sweep runs this many times per `ageMs`, and at least once an hour. */
const sweepsPerAge = 24;
const sweepMsMax = 3_600_000;
const firstSweepMsMax = 60_000;

export interface CollectorDeps extends UnneededImagesDeps {
  readonly builder: Pick<Builder, "cacheUsage" | "prune">;
  readonly endedTasks: Pick<EndedTasks, "discardFiles">;
  /** The file systems of the images and of the build cache. */
  readonly readDisk: (folder: "images" | "cache") => Promise<Disk>;
  readonly events: {
    emit(type: "image", action: string, id: string, attributes?: { name: string }): void;
  };
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * The disk garbage collector. It removes spare images (fetched only for tasks, or no longer tagged) and the build
 * cache, when they are old or the disk is low on space.
 */
export class Collector {
  readonly #options: CollectorOptions;
  readonly #deps: CollectorDeps;
  readonly #mutex = new KeyedMutex();
  readonly #sweepMs: number;
  readonly #timers = new Map<() => Promise<void>, Timer>();
  #isStopped = false;
  #sweepAtMs: number;
  #retryAtMs = 0;

  constructor(options: CollectorOptions, deps: CollectorDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#sweepMs = Math.min(options.ageMs / sweepsPerAge, sweepMsMax);
    this.#sweepAtMs = deps.clock.monotonic() + Math.min(this.#sweepMs, firstSweepMsMax);
  }

  start(): void {
    const { clock } = this.#deps;
    this.#repeat(clock, () => this.check());
    // A release may be short-lived, so neither a busy processor nor a slow removal delays the look for it.
    this.#repeat({ monotonic: () => clock.monotonic() }, () => this.settleFreshBuilds());
  }

  #repeat(pace: Parameters<typeof pollDelayMs>[0], work: () => Promise<void>): void {
    if (this.#isStopped) return;
    const run = () => void work().then(() => this.#repeat(pace, work));
    this.#timers.set(work, this.#deps.clock.setTimer(pollDelayMs(pace, checkEveryMs), run));
  }

  /** Does not wait for a removal in progress. If the process exits first, the next daemon completes it. */
  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers.values()) timer.cancel();
  }

  /** Ends the protection of the fresh builds to which a release now refers. Never rejects. */
  async settleFreshBuilds(): Promise<void> {
    await this.#runLoggingErrors(async () => {
      // A removal in progress may have asked the leader before the release was created.
      for (const build of await releasedBuilds(this.#deps))
        void this.#mutex.run("removal", async () => this.#deps.images.maintenance.fresh.end(build));
    });
  }

  /** Runs one round of garbage collection. Never rejects. */
  async check(): Promise<void> {
    await this.#mutex.run("removal", async () => {
      await this.#runLoggingErrors(() => this.#freeSpace());
      await this.#runLoggingErrors(() => this.#discardEndedTasks());
      const nowMs = this.#deps.clock.monotonic();
      if (this.#options.ageMs === 0 || nowMs < this.#sweepAtMs) return;
      this.#sweepAtMs = nowMs + this.#sweepMs;
      await this.#runLoggingErrors(() => this.#removeOldCache());
      await this.#runLoggingErrors(() => this.#removeOldImages());
    });
  }

  /** Removes the unneeded images that `isChosen` selects, whatever their age. Throws the error of `unneededImages`. */
  async prune(isChosen: (image: StoredImage) => boolean): Promise<StoredImage[]> {
    return await this.#mutex.run("removal", async () => {
      const ids = await unneededImages(
        this.#deps.images.storedImages().filter(isChosen),
        this.#deps,
      );
      await this.#dropTags(Infinity);
      return await this.#remove((image) => ids.has(image.id) && isChosen(image), "prune");
    });
  }

  async #freeSpace(): Promise<void> {
    const { images, builder, readDisk, clock, log } = this.#deps;
    // A transfer that failed on a full disk has released its space, so the disk may not look full. How much it needs is
    // unknown, so free everything possible.
    const mustFreeAll = images.maintenance.takeFullDisk() && keepsSpaceFree(this.#options);
    const isLowOnSpace = async (folder: "images" | "cache", factor = 1) =>
      mustFreeAll || isDiskLow(await readDisk(folder), this.#options, factor);
    if (!mustFreeAll && clock.monotonic() < this.#retryAtMs) return;
    if (await isLowOnSpace("images")) {
      await this.#runLoggingErrors(async () => {
        for (const id of await this.#oldestFirst()) {
          // The space of an earlier removal has yet to become free, and may be enough.
          if (!mustFreeAll && images.maintenance.isSpacePending) return;
          if (!(await isLowOnSpace("images"))) return;
          // Check again that the image is unneeded, because the previous removal may have taken a long time.
          const ids = await unneededImages(
            images.storedImages().filter((image) => image.id === id),
            this.#deps,
          );
          await this.#remove((image) => ids.has(image.id) && isSpare(image), "disk");
        }
        this.#retryAtMs = clock.monotonic() + retryMs;
      });
    }
    if (!mustFreeAll && images.maintenance.isSpacePending) return;
    const bytes = (await isLowOnSpace("cache", cacheThresholdFactor)) ? await builder.prune() : 0;
    if (bytes > 0) log.info({ bytes, reason: "disk" }, "removed the build cache");
  }

  // Deletes the writable layers of exited tasks. They cannot be fetched again, so they are deleted last.
  async #discardEndedTasks(): Promise<void> {
    const { endedTasks, readDisk, log } = this.#deps;
    const isLowOnSpace = async () =>
      isDiskLow(await readDisk("cache"), this.#options, cacheThresholdFactor);
    const bytes = (await isLowOnSpace()) ? await endedTasks.discardFiles(isLowOnSpace) : 0;
    if (bytes > 0) log.info({ bytes, reason: "disk" }, "removed the files of ended tasks");
  }

  // An image without a recorded last use counts as just used.
  async #oldestFirst(): Promise<string[]> {
    const spare = this.#deps.images.storedImages().filter(isSpare);
    const ids = await unneededImages(spare, this.#deps);
    const usedAtMs = (image: StoredImage) => image.usedAtMs ?? Number.MAX_SAFE_INTEGER;
    return spare
      .filter(({ id }) => ids.has(id))
      .sort((a, b) => usedAtMs(a) - usedAtMs(b))
      .map(({ id }) => id);
  }

  async #removeOldImages(): Promise<void> {
    const { images, clock } = this.#deps;
    const ids = await unneededImages(images.storedImages().filter(isSpare), this.#deps);
    await images.maintenance.recordUse(ids);
    const beforeMs = clock.now() - this.#options.ageMs;
    const isOld = (image: StoredImage) => (image.usedAtMs ?? Infinity) <= beforeMs;
    await this.#remove((image) => ids.has(image.id) && isSpare(image) && isOld(image), "age");
    await this.#dropTags(beforeMs);
  }

  // Removes the tags that deleted stacks have left on images that have other tags too.
  async #dropTags(beforeMs: number): Promise<void> {
    for (const { id, name } of await dropLeftOverTags(this.#deps, beforeMs))
      this.#deps.events.emit("image", "untag", id, { name });
  }

  async #removeOldCache(): Promise<void> {
    const { builder, clock, log } = this.#deps;
    const bytes = await builder.prune({ beforeMs: clock.now() - this.#options.ageMs });
    if (bytes > 0) log.info({ bytes, reason: "age" }, "removed old parts of the build cache");
  }

  async #remove(
    isUnwanted: (image: StoredImage) => boolean,
    reason: string,
  ): Promise<StoredImage[]> {
    const { images, events, log } = this.#deps;
    // A fresh build is protected until its release is created, unless a later build has taken over its tags.
    const isFresh = ({ id, tags }: StoredImage) =>
      tags.length > 0 && images.maintenance.fresh.has(id);
    const removed = await images.maintenance.remove(
      (image) => !this.#isStopped && !isFresh(image) && isUnwanted(image),
    );
    for (const { id, tags, digests } of removed) {
      for (const name of [...tags, ...digests]) events.emit("image", "untag", id, { name });
      events.emit("image", "delete", id);
      log.info({ imageId: id, names: [...tags, ...digests], reason }, "removed an unneeded image");
    }
    return removed;
  }

  async #runLoggingErrors(work: () => Promise<void>): Promise<void> {
    const { clock, log } = this.#deps;
    await work().catch((error: unknown) => {
      this.#retryAtMs = clock.monotonic() + retryMs;
      const level = isClusterError(error, "UNAVAILABLE") ? "debug" : "warn";
      log[level]({ err: errorMessage(error) }, "could not free disk space");
    });
  }
}
