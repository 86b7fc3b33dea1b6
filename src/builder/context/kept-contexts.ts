import { createHash } from "node:crypto";
import { mkdir, mkdtemp, readdir, realpath, rmdir } from "node:fs/promises";
import { join } from "node:path";
import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import type { Clock } from "../../base/clock.ts";
import { readBootId } from "../../base/kernel/boot-id.ts";
import type { LayerThread } from "../../image/layers/layer-thread.ts";
import type { OfferedEntry, OfferedFolder } from "../../model/images/offered-folder.ts";
import type { CacheEntry } from "./cache-entry.ts";
import { describeList, type Marks } from "./folder-changes.ts";
import { KeptFolder } from "./kept-folder.ts";

/** Above this number, those that were used longest ago are removed. */
const contextsMax = 256;

export interface KeptContextsDeps {
  readonly folder: string;
  readonly thread: LayerThread;
  readonly clock: Pick<Clock, "now">;
}

/** A context that stays as it is until it is released. */
export interface HeldContext {
  readonly path: string;
  readonly digestsFile: string;
  release(): Promise<void>;
}

/** Keeps the contexts of builds on the node, so that clients send only the files that have changed. */
export class KeptContexts {
  readonly #deps: KeptContextsDeps;
  readonly #kept = new Set<KeptFolder>();
  /** Builds of one folder fetch it in turn, so that each file is sent once. The key "" guards the parent folder. */
  readonly #turns = new KeyedMutex();
  #loaded: Promise<string> | undefined;

  constructor(deps: KeptContextsDeps) {
    this.#deps = deps;
  }

  /** Makes a kept context equal to a client's folder. Returns undefined, and fetches nothing, if it cannot be kept. */
  async hold(
    owner: string,
    folder: OfferedFolder,
    entries: readonly OfferedEntry[],
  ): Promise<HeldContext | undefined> {
    const bootId = await this.#load();
    const list = await describeList(entries);
    if (list === undefined) return undefined;
    const { marks: fresh, digest, bytes } = list;
    const [group, selection] = [digestOf(owner, folder.key), digestOf(folder.selection)];
    return await this.#turns.run(group, async () => {
      const related = this.#byLastUse().filter(({ state }) => state?.group === group);
      const same = related.find(({ state }) => state?.digest === digest);
      if (same !== undefined) return this.#use(same);
      const free = related.find(
        ({ state, users }) => users === 0 && state?.selection === selection,
      );
      const kept = free ?? (await this.#create());
      const held = this.#use(kept);
      try {
        const old = await (free ? this.#marksOf(free) : this.#seed(kept, related[0]));
        const createdMs = free?.state?.createdMs ?? this.#deps.clock.now();
        const state = { bootId, group, selection, digest, bytes, createdMs };
        await kept.update({ old, fresh, state }, { folder, entries }, this.#deps.thread);
        return held;
      } catch (error) {
        await held.release();
        throw error;
      }
    });
  }

  /** For the collection of the build cache. A context that is in use by then is not removed. */
  async entries(): Promise<CacheEntry[]> {
    await this.#load();
    return [...this.#kept].map((kept) => ({
      bytes: kept.state?.bytes ?? 0,
      createdMs: kept.state?.createdMs ?? kept.lastUsedMs,
      usedMs: kept.lastUsedMs,
      isInUse: kept.users > 0,
      remove: () => this.#remove([kept]),
    }));
  }

  #use(kept: KeptFolder): HeldContext {
    kept.users += 1;
    kept.lastUsedMs = this.#deps.clock.now();
    const release = async (): Promise<void> => {
      await kept.noteUse(this.#deps.clock.now());
      kept.users -= 1;
      const surplus = this.#byLastUse().filter(
        ({ state }, index) => !state || index >= contextsMax,
      );
      await this.#remove(surplus);
    };
    return { path: kept.path, digestsFile: kept.digestsFile, release };
  }

  async #create(): Promise<KeptFolder> {
    const { folder } = this.#deps;
    return await this.#turns.run("", async () => {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      return new KeptFolder(await mkdtemp(`${await realpath(folder)}/`));
    });
  }

  async #seed(kept: KeptFolder, related: KeptFolder | undefined): Promise<Marks> {
    this.#kept.add(kept);
    if (related === undefined || !this.#kept.has(related)) return new Map();
    related.users += 1;
    try {
      return await kept.seedFrom(related);
    } catch (error) {
      related.state = undefined;
      throw error;
    } finally {
      related.users -= 1;
    }
  }

  // A damaged context is removed when it is released, so the next build works.
  async #marksOf(kept: KeptFolder): Promise<Marks> {
    return await kept.marks().catch((error: unknown) => {
      kept.state = undefined;
      throw error;
    });
  }

  async #remove(candidates: readonly KeptFolder[]): Promise<void> {
    const unused = candidates.filter((kept) => kept.users === 0 && this.#kept.delete(kept));
    for (const kept of unused) await kept.remove();
    if (unused.length > 0)
      await this.#turns.run("", () => rmdir(this.#deps.folder).catch(() => {}));
  }

  /** The latest comes first. */
  #byLastUse(): KeptFolder[] {
    return [...this.#kept].sort((a, b) => b.lastUsedMs - a.lastUsedMs);
  }

  /** Takes over the contexts of the previous daemon, and returns the id of this boot. */
  #load(): Promise<string> {
    this.#loaded ??= (async () => {
      const bootId = await readBootId();
      for (const name of await readdir(this.#deps.folder).catch(() => [])) {
        const kept = new KeptFolder(join(await realpath(this.#deps.folder), name));
        await kept.load();
        if (kept.state?.bootId === bootId) this.#kept.add(kept);
        else await kept.remove().catch(() => {});
      }
      return bootId;
    })();
    return this.#loaded;
  }
}

function digestOf(...texts: string[]): string {
  return createHash("sha256").update(JSON.stringify(texts)).digest("hex");
}
