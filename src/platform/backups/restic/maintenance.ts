import { mkdir, readdir, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { makeFolderDurably, renameDurably } from "../../../base/atomic-file.ts";
import { unlessMissing } from "../../../base/errors.ts";
import { chargesForRequests, parseLocation, type ResticAccess } from "./access.ts";
import { failedFor } from "./failure.ts";
import { addFinding, type Findings } from "./findings.ts";
import { parseIds } from "./output.ts";
import type { CallOptions, Runner } from "./runner.ts";

/** How much pack data a check reads, in addition to the metadata. Parts are numbered from 1. */
export type DataSubset = "none" | "all" | { readonly part: number; readonly of: number };

/** Limits the length of the command line. */
const snapshotsAtOnceMax = 1000;

/** Finds and repairs damage. Only repairs lock the repository, so a prune during a check can look like damage. */
export class Maintenance {
  readonly #runner: Runner;
  readonly #folder: string;

  constructor(runner: Runner, folder: string) {
    this.#runner = runner;
    this.#folder = folder;
  }

  /** Much cheaper than reading the snapshots. Does not verify the repository id. */
  async snapshotIds(access: ResticAccess, { signal }: CallOptions): Promise<string[]> {
    const ids = parseIds(
      await this.#runner.runShort(access, ["list", "snapshots", "--no-lock"], signal),
    );
    // restic also lists nothing if a share is unmounted after it has opened the repository.
    if (ids.length === 0) await this.#runner.identify(access, signal);
    return ids;
  }

  /** Removes snapshots from restic's cache. restic 0.14 caches a corrupt file, and never reads the repaired one. */
  async evictSnapshots(ids: readonly string[]): Promise<void> {
    const cache = join(this.#folder, "cache");
    const entries = (await readdir(cache).catch(unlessMissing)) ?? [];
    for (const repository of entries.filter((name) => /^[\da-f]{64}$/.test(name))) {
      for (const id of ids)
        await rm(join(cache, repository, "snapshots", id.slice(0, 2), id), { force: true });
    }
  }

  /**
   * Resolves with undefined if there is no damage. Stops early at a bad index, because restic would retry each missing
   * file.
   */
  async check(
    access: ResticAccess,
    subset: DataSubset,
    { signal }: CallOptions,
  ): Promise<Findings | undefined> {
    await this.#runner.confirm(access, signal);
    let findings: Findings | undefined;
    const shouldStop = (line: string): boolean => {
      findings = addFinding(findings, line);
      return findings?.hasWrongIndex === true;
    };
    const args = [
      "check",
      "--quiet",
      "--no-lock",
      ...readFlags(subset),
      ...cacheFlags(access, subset),
    ];
    try {
      await this.#runner.runWithWatchdog(access, { args, shouldStop }, signal);
      return undefined;
    } catch (error) {
      signal.throwIfAborted();
      if (findings === undefined) throw error;
      return findings;
    }
  }

  /** Rebuilds the index from the pack files. Deletes no data. */
  async rebuildIndex(access: ResticAccess, call: CallOptions): Promise<void> {
    const args = (await this.#hasRepair(access, call)) ? ["repair", "index"] : ["rebuild-index"];
    await this.#runner.runWithLock(access, { args }, call);
  }

  /** The paths of the corrupt files, relative to the repository. */
  async corruptFiles(access: ResticAccess, found: Findings, call: CallOptions): Promise<string[]> {
    const ids = found.snapshots.length > 0 ? await this.snapshotIds(access, call) : [];
    return [
      ...found.packs.map((id) => `data/${id.slice(0, 2)}/${id}`),
      ...ids
        .filter((id) => found.snapshots.some((start) => id.startsWith(start)))
        .map((id) => `snapshots/${id}`),
    ];
  }

  /**
   * Takes corrupt files out of use, and resolves with the files it could not handle. Newer restic versions salvage the
   * intact parts of a pack. In a folder repository, the remaining files are moved to `damaged/`.
   */
  async dropFiles(
    access: ResticAccess,
    files: readonly string[],
    call: CallOptions,
  ): Promise<string[]> {
    const hasRepair = await this.#hasRepair(access, call);
    const packs = files.filter((path) => hasRepair && path.startsWith("data/"));
    if (packs.length > 0) {
      // restic saves copies of the packs in its working directory, and fails if copies already exist.
      const cwd = join(this.#folder, "damaged");
      await rm(cwd, { recursive: true, force: true });
      await mkdir(cwd, { mode: 0o700 });
      const args = ["repair", "packs", ...packs.map((path) => basename(path))];
      await this.#runner.runWithLock(access, { args, cwd }, call);
    }
    const rest = files.filter((path) => !packs.includes(path));
    if (rest.length === 0 || parseLocation(access.location).kind !== "folder") return rest;
    const quarantine = join(access.location, "damaged");
    await makeFolderDurably(quarantine, 0o700);
    for (const path of rest)
      await renameDurably(join(access.location, path), join(quarantine, basename(path)));
    await this.rebuildIndex(access, call);
    return [];
  }

  /** Finds the snapshots that reference data missing from the index. restic 0.14 cannot list them, so this bisects. */
  async findIncomplete(
    access: ResticAccess,
    ids: readonly string[],
    call: CallOptions,
  ): Promise<string[]> {
    if (ids.length === 0) return [];
    if (ids.length <= snapshotsAtOnceMax && (await this.#areComplete(access, ids, call))) return [];
    if (ids.length === 1) return [...ids];
    const half = Math.ceil(ids.length / 2);
    return [
      ...(await this.findIncomplete(access, ids.slice(0, half), call)),
      ...(await this.findIncomplete(access, ids.slice(half), call)),
    ];
  }

  async #areComplete(
    access: ResticAccess,
    ids: readonly string[],
    call: CallOptions,
  ): Promise<boolean> {
    const args = ["stats", "--mode=raw-data", "--", ...ids];
    try {
      // Take the lock: the result decides which snapshots are removed, so a concurrent prune must not distort it.
      await this.#runner.runWithLock(access, { args }, call);
      return true;
    } catch (error) {
      if (failedFor(error, "damaged")) return false;
      throw error;
    }
  }

  /** Whether the `restic repair` commands can be used, which requires restic 0.17 or later. */
  async #hasRepair(access: ResticAccess, { signal }: CallOptions): Promise<boolean> {
    return !/^restic 0\.1[4-6]\./.test(await this.#runner.runShort(access, ["version"], signal));
  }
}

function readFlags(subset: DataSubset): string[] {
  if (subset === "none") return [];
  return [subset === "all" ? "--read-data" : `--read-data-subset=${subset.part}/${subset.of}`];
}

// Without the cache, a check costs two requests per snapshot. With it, a check still finds missing files, but not
// corrupt metadata. Where requests are billed, only the first part of a split check therefore bypasses the cache.
function cacheFlags(access: ResticAccess, subset: DataSubset): string[] {
  const isLaterPart = typeof subset === "object" && subset.part > 1;
  return chargesForRequests(access) && isLaterPart ? ["--with-cache"] : [];
}
