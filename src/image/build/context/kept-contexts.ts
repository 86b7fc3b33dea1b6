import { createHash } from "node:crypto";
import { mkdir, mkdtemp, readdir, readFile, realpath } from "node:fs/promises";
import { join } from "node:path";
import { KeyedMutex } from "../../../base/async/keyed-mutex.ts";
import type { Clock } from "../../../base/clock.ts";
import type { OfferedEntry, OfferedFolder } from "../../../model/images/offered-folder.ts";
import type { LayerThread } from "../../layers/layer-thread.ts";
import { describeList, type Marks } from "./folder-changes.ts";
import { KeptFolder } from "./kept-folder.ts";

/** Above this number, those that were used longest ago are removed. */
const contextsMax = 256;

export interface KeptContextsDeps {
  readonly folder: string;
  readonly thread: LayerThread;
  readonly clock: Pick<Clock, "now">;
  /** Above this size, those that were used longest ago are removed. */
  readonly bytesMax: number;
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
  /** Builds of one folder fetch it in turn, so that each file is sent once. */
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
        const state = { bootId, group, selection, digest, bytes };
        await kept.update({ old, fresh, state }, { folder, entries }, this.#deps.thread);
        return held;
      } catch (error) {
        await held.release();
        throw error;
      }
    });
  }

  async sizeBytes(): Promise<number> {
    await this.#load();
    return sizeOf([...this.#kept]);
  }

  /** Removes the contexts that no build has used since that time, and returns their size. */
  async prune(unusedSinceMs = Number.POSITIVE_INFINITY): Promise<number> {
    await this.#load();
    return await this.#remove([...this.#kept].filter((one) => one.lastUsedMs <= unusedSinceMs));
  }

  #use(kept: KeptFolder): HeldContext {
    kept.users += 1;
    const release = async (): Promise<void> => {
      await kept.noteUse(this.#deps.clock.now());
      kept.users -= 1;
      let bytes = 0;
      const surplus = this.#byLastUse().filter(({ state }, index) => {
        if (state === undefined || index >= contextsMax) return true;
        if (bytes + state.bytes > this.#deps.bytesMax) return true;
        bytes += state.bytes;
        return false;
      });
      await this.#remove(surplus);
    };
    return { path: kept.path, digestsFile: kept.digestsFile, release };
  }

  async #create(): Promise<KeptFolder> {
    await mkdir(this.#deps.folder, { recursive: true, mode: 0o700 });
    return new KeptFolder(await mkdtemp(`${await realpath(this.#deps.folder)}/`));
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

  async #remove(candidates: readonly KeptFolder[]): Promise<number> {
    const unused = candidates.filter(({ users }) => users === 0);
    const bytes = sizeOf(unused);
    for (const kept of unused) this.#kept.delete(kept);
    for (const kept of unused) await kept.remove();
    return bytes;
  }

  /** The latest comes first. */
  #byLastUse(): KeptFolder[] {
    return [...this.#kept].sort((a, b) => b.lastUsedMs - a.lastUsedMs);
  }

  /** Takes over the contexts of the previous daemon, and returns the id of this boot. */
  #load(): Promise<string> {
    this.#loaded ??= (async () => {
      const bootId = (await readFile("/proc/sys/kernel/random/boot_id", "utf8")).trim();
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

function sizeOf(contexts: readonly KeptFolder[]): number {
  return contexts.reduce((sum, { state }) => sum + (state?.bytes ?? 0), 0);
}
