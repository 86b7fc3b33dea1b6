import { createHash } from "node:crypto";
import { rm } from "node:fs/promises";
import { CoalescedRun } from "../base/async/coalesced-run.ts";
import { writeFileAtomic } from "../base/atomic-file.ts";
import type { Clock } from "../base/clock.ts";
import { readJsonRecord } from "../base/json-record.ts";
import type { Logger } from "../base/log.ts";
import type { ContentStore } from "./content-store.ts";
import type { StoredLayer } from "./image-index.ts";
import type { LayerStore } from "./layer-store.ts";

/** Beyond these, the results that were used least recently and the oldest keys of a result are forgotten. */
const resultsMax = 5000;
const keysMax = 8;

/** What one run of a build step has made. */
export interface StepResult {
  /** Differs for each run. The keys of later steps contain it. */
  readonly id: string;
  readonly createdMs: number;
  /** Absent if the step has changed no file. */
  readonly layer?: StoredLayer | undefined;
  readonly diskBytes: number;
}

export interface CachedStep extends StepResult {
  keys: string[];
  usedMs: number;
}

export interface StepCacheDeps {
  readonly content: ContentStore;
  readonly layers: LayerStore;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Remembers the results of build steps by their keys, and keeps their layers in the store (decision 0112). */
export class StepCache {
  readonly #path: string;
  readonly #deps: StepCacheDeps;
  readonly #byKey = new Map<string, CachedStep>();
  readonly #results = new Set<CachedStep>();
  /** The results that each running build uses. They may have been replaced meanwhile. */
  readonly #used = new Map<AbortSignal, Set<CachedStep>>();
  readonly #saving = new CoalescedRun(() => this.#write());

  constructor(path: string, deps: StepCacheDeps) {
    this.#path = path;
    this.#deps = deps;
  }

  /** Reads the file. A damaged one counts as empty, and a result whose layer is gone is left out. */
  async open(): Promise<void> {
    const { content, layers, log } = this.#deps;
    try {
      const stored = await readJsonRecord<{ version: number; steps: CachedStep[] }>(this.#path);
      if (stored?.version !== 1) return;
      const blobs = new Set(await content.digests());
      for (const step of stored.steps) {
        const { layer } = step;
        if (layer === undefined || (blobs.has(layer.blob) && (await layers.has(layer.diffId))))
          this.#insert(step);
      }
    } catch (err) {
      log.warn({ err }, "could not read the build cache");
    }
  }

  list(): readonly Readonly<CachedStep>[] {
    return [...this.#results];
  }

  /** The layers that the store must keep. */
  layers(): StoredLayer[] {
    const used = [...this.#used.values()].flatMap((steps) => [...steps]);
    return [...this.#results, ...used].flatMap(({ layer }) => layer ?? []);
  }

  isInUse(step: Readonly<CachedStep>): boolean {
    return [...this.#used.values()].some((steps) => steps.has(step));
  }

  /** Finds a result, whose layer then stays until `ended`. From now on it is also found by `alias`. */
  use(key: string, ended: AbortSignal, alias = key): StepResult | undefined {
    const step = this.#byKey.get(key);
    if (step === undefined || (step.layer && this.#deps.layers.isDamaged(step.layer)))
      return undefined;
    this.#hold(step, ended);
    if (this.#byKey.has(alias)) return step;
    // The first key is that of the content.
    if (step.keys.length >= keysMax) this.#byKey.delete(step.keys.splice(1, 1).join());
    step.keys.push(alias);
    this.#byKey.set(alias, step);
    return step;
  }

  /** Replaces the results that have any of these keys. Call it under the lease in which the layer was added. */
  add(
    keys: readonly string[],
    made: Pick<StepResult, "layer" | "diskBytes">,
    ended: AbortSignal,
  ): StepResult {
    const createdMs = this.#deps.clock.now();
    const identity = JSON.stringify([keys[0], made.layer?.diffId, createdMs]);
    const id = createHash("sha256").update(identity).digest("hex");
    const step = { ...made, id, createdMs, keys: [...new Set(keys)], usedMs: createdMs };
    this.#insert(step);
    this.#hold(step, ended);
    if (this.#results.size > resultsMax)
      this.remove([...this.#results].reduce((a, b) => (b.usedMs < a.usedMs ? b : a)));
    void this.save();
    return step;
  }

  /** Forgets a result. Its layer goes with the next collection, if no image has it. */
  remove(step: Readonly<CachedStep>): void {
    if (this.#results.delete(step)) for (const key of step.keys) this.#byKey.delete(key);
  }

  /** Writes the file. A failure is only logged, because it costs no more than steps that run again. */
  async save(): Promise<void> {
    await this.#saving.request().catch((err: unknown) => {
      this.#deps.log.warn({ err }, "could not save the build cache");
    });
  }

  #insert(step: CachedStep): void {
    for (const key of step.keys) {
      const replaced = this.#byKey.get(key);
      if (replaced !== undefined) this.remove(replaced);
      this.#byKey.set(key, step);
    }
    this.#results.add(step);
  }

  // All results of a build get the same time, so that a step never counts as older than those that depend on it.
  #hold(step: CachedStep, ended: AbortSignal): void {
    const known = this.#used.get(ended);
    if (known !== undefined) return void known.add(step);
    const steps = new Set([step]);
    this.#used.set(ended, steps);
    ended.addEventListener("abort", () => {
      this.#used.delete(ended);
      const nowMs = this.#deps.clock.now();
      for (const one of steps) one.usedMs = nowMs;
    });
  }

  // The file names only layers that are on the disk. After a crash, the others are collected as garbage.
  async #write(): Promise<void> {
    const steps = [...this.#results];
    if (steps.length === 0) return await rm(this.#path, { force: true });
    await this.#deps.layers.flush();
    await writeFileAtomic(this.#path, JSON.stringify({ version: 1, steps }), 0o600);
  }
}
