import { AsyncLocalStorage } from "node:async_hooks";
import { relative } from "node:path";
import { setImmediate, setTimeout } from "node:timers/promises";
import { must } from "../../../src/base/assert.ts";
import { tempFolder } from "../folders.ts";
import { type DiskCall, hookDisk } from "./disk-hooks.ts";
import { type DiskImage, PageCache, writeImage } from "./page-cache.ts";

/** How often a step checks whether the program still reads files, before it runs anyway. */
const idleChecksMax = 50;

/**
 * A temporary folder that forgets what was not synced when its power is cut, and whose writes can fail. Code under test
 * needs no change: it uses node:fs and LevelDB on absolute paths below `root`. Child processes write past the hooks,
 * so their files count as not synced. Only one fake disk may be open at a time.
 *
 * Every write or sync is a step, and every step is late: it waits until the program has nothing else to do, and the
 * newest step runs first. A step that the program does not await is therefore overtaken by steps that begin later.
 */
export class FakeDisk {
  readonly root = tempFolder("disk");
  /** The steps since the last power cut, such as "fsync folder/file". */
  steps: string[] = [];
  /** Picks the steps that fail with `errorCode` and change nothing. The first step has the index 0. */
  failsAt: (step: string, index: number) => boolean = () => false;
  errorCode = "EIO";
  /** Is called after each step, whether it has failed or not. */
  onStep: () => void = () => {};
  #cache = new PageCache(this.root);
  readonly #unhook: () => void;
  readonly #waiting: (() => Promise<void>)[] = [];
  #isObserving = true;
  #draining: Promise<void> | undefined;
  /** Set within a step, whose own calls are not steps. */
  readonly #inStep = new AsyncLocalStorage<true>();

  constructor() {
    this.#unhook = hookDisk({
      owns: (path) =>
        `${path}/`.startsWith(`${this.root}/`) && this.#inStep.getStore() === undefined,
      run: (call, perform) => this.#run(call, perform),
      runSync: (call, perform) => this.#runSync(call, perform),
    });
  }

  /** The states that a power cut may leave now, by what has reached the disk without a sync. */
  images(): Map<string, DiskImage> {
    return this.#inStep.run(true, () => this.#cache.images());
  }

  /** Replaces the folder's content, by default with what was synced. The program must have stopped writing. */
  cutPower(image: DiskImage = must(this.images().get("nothing"), "the synced state")): void {
    this.#inStep.run(true, () => {
      this.#cache.close();
      writeImage(this.root, image);
      this.#cache = new PageCache(this.root);
    });
    this.steps = [];
  }

  /** Counts everything that has been written as synced. */
  syncAll(): void {
    this.#inStep.run(true, () => this.#cache.syncAll());
  }

  /** Runs work whose writes are not steps. Afterwards, everything counts as synced. */
  async unobserved<T>(work: () => T): Promise<Awaited<T>> {
    this.#isObserving = false;
    try {
      return await work();
    } finally {
      this.#isObserving = true;
      this.syncAll();
    }
  }

  /** Resolves when no step is waiting. */
  async idle(): Promise<void> {
    await programIdle();
    while (this.#draining !== undefined) await this.#draining;
  }

  close(): void {
    this.#unhook();
    this.#cache.close();
    this.#inStep.disable();
  }

  #run<T>(call: DiskCall, perform: () => Promise<T>): Promise<T> {
    if (!this.#isObserving) return this.#inStep.run(true, perform);
    return new Promise((resolve, reject) => {
      const step = async (): Promise<T> => {
        try {
          this.#begin(call);
          const result = await perform();
          call.record?.(this.#cache);
          return result;
        } finally {
          this.onStep();
        }
      };
      this.#waiting.push(() => this.#inStep.run(true, step).then(resolve, reject));
      this.#draining ??= this.#drain();
    });
  }

  #runSync<T>(call: DiskCall, perform: () => T): T {
    return this.#inStep.run(true, () => {
      if (!this.#isObserving) return perform();
      // A file is often filled with many writes. They count as one step.
      if (call.name === "write" && this.steps.at(-1) === this.#textOf(call)) return perform();
      try {
        this.#begin(call);
        const result = perform();
        call.record?.(this.#cache);
        return result;
      } finally {
        this.onStep();
      }
    });
  }

  #begin(call: DiskCall): void {
    const step = this.#textOf(call);
    this.steps.push(step);
    if (!this.failsAt(step, this.steps.length - 1)) return;
    throw Object.assign(new Error(`${this.errorCode}: ${step}`), { code: this.errorCode });
  }

  #textOf({ name, path }: DiskCall): string {
    return `${name} ${relative(this.root, path) || "."}`;
  }

  async #drain(): Promise<void> {
    await programIdle();
    while (this.#waiting.length > 0) {
      await this.#waiting.pop()?.();
      await programIdle();
    }
    this.#draining = undefined;
  }
}

// Node does not list the work of native modules. A step that runs too early hides a fault at worst.
async function programIdle(): Promise<void> {
  await setImmediate();
  for (let checks = 0; checks < idleChecksMax; checks += 1) {
    const pending = process.getActiveResourcesInfo();
    if (!pending.some((name) => /^(FSReq|CloseReq)/.test(name))) return;
    await (checks < 3 ? setImmediate() : setTimeout(1));
  }
}
