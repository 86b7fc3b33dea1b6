import { mkdir, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { renameDurably } from "../atomic-file.ts";
import { chargesForRequests, parseLocation, type ResticAccess } from "./access.ts";
import { failedFor } from "./failure.ts";
import { type Findings, withLine } from "./findings.ts";
import { parseIds } from "./output.ts";
import type { CallOptions, Runner } from "./runner.ts";

/** How much of the data a check reads besides the structure. Parts count from 1. */
export type Share = "none" | "all" | { readonly part: number; readonly of: number };

/** So many ids fit on a command line. */
const snapshotsAtOnceMax = 1000;

/** Finds and repairs damage. Only repairs lock the repository, so a prune during a check can look like damage. */
export class Maintenance {
  readonly #runner: Runner;
  readonly #folder: string;

  constructor(runner: Runner, folder: string) {
    this.#runner = runner;
    this.#folder = folder;
  }

  /** Costs far less than reading the snapshots, and does not compare the repository's id. */
  async snapshotIds(access: ResticAccess, { signal }: CallOptions): Promise<string[]> {
    return parseIds(await this.#runner.briefly(access, ["list", "snapshots", "--no-lock"], signal));
  }

  /** Resolves with undefined if all is sound. It ends at a wrong index, because restic would retry each lost file. */
  async check(
    access: ResticAccess,
    share: Share,
    { signal }: CallOptions,
  ): Promise<Findings | undefined> {
    await this.#runner.confirm(access, signal);
    let findings: Findings | undefined;
    const endsAt = (line: string): boolean => {
      findings = withLine(findings, line);
      return findings?.hasWrongIndex === true;
    };
    const args = [
      "check",
      "--quiet",
      "--no-lock",
      ...readFlags(share),
      ...cacheFlags(access, share),
    ];
    try {
      await this.#runner.watched(access, { args, endsAt }, signal);
      return undefined;
    } catch (error) {
      signal.throwIfAborted();
      if (findings === undefined) throw error;
      return findings;
    }
  }

  /** Makes the index say what the pack files hold. It deletes no data. */
  async rebuildIndex(access: ResticAccess, call: CallOptions): Promise<void> {
    const args = (await this.#hasRepair(access, call)) ? ["repair", "index"] : ["rebuild-index"];
    await this.#runner.locking(access, { args }, call);
  }

  /** The paths of the changed files below the repository's location. */
  async filesOf(access: ResticAccess, found: Findings, call: CallOptions): Promise<string[]> {
    const ids = found.snapshots.length > 0 ? await this.snapshotIds(access, call) : [];
    return [
      ...found.packs.map((id) => `data/${id.slice(0, 2)}/${id}`),
      ...ids
        .filter((id) => found.snapshots.some((start) => id.startsWith(start)))
        .map((id) => `snapshots/${id}`),
    ];
  }

  /**
   * Takes changed files out of use, and resolves with those for which it has no way. A newer restic saves the sound
   * parts of a pack. In a folder, other files are moved to `damaged/`.
   */
  async dropFiles(
    access: ResticAccess,
    files: readonly string[],
    call: CallOptions,
  ): Promise<string[]> {
    const hasRepair = await this.#hasRepair(access, call);
    const packs = files.filter((path) => hasRepair && path.startsWith("data/"));
    if (packs.length > 0) {
      // restic leaves copies of the packs in its working folder, and fails if they are there.
      const cwd = join(this.#folder, "damaged");
      await rm(cwd, { recursive: true, force: true });
      await mkdir(cwd, { mode: 0o700 });
      const args = ["repair", "packs", ...packs.map((path) => basename(path))];
      await this.#runner.locking(access, { args, cwd }, call);
    }
    const rest = files.filter((path) => !packs.includes(path));
    if (rest.length === 0 || parseLocation(access.location).kind !== "folder") return rest;
    const aside = join(access.location, "damaged");
    await mkdir(aside, { recursive: true, mode: 0o700 });
    for (const path of rest)
      await renameDurably(join(access.location, path), join(aside, basename(path)));
    await this.rebuildIndex(access, call);
    return [];
  }

  /** Those of the snapshots that need data which the index lacks. restic 0.14 cannot list them, so this bisects. */
  async incomplete(
    access: ResticAccess,
    ids: readonly string[],
    call: CallOptions,
  ): Promise<string[]> {
    if (ids.length === 0) return [];
    if (ids.length <= snapshotsAtOnceMax && (await this.#areComplete(access, ids, call))) return [];
    if (ids.length === 1) return [...ids];
    const half = Math.ceil(ids.length / 2);
    return [
      ...(await this.incomplete(access, ids.slice(0, half), call)),
      ...(await this.incomplete(access, ids.slice(half), call)),
    ];
  }

  async #areComplete(
    access: ResticAccess,
    ids: readonly string[],
    call: CallOptions,
  ): Promise<boolean> {
    const args = ["stats", "--mode=raw-data", "--", ...ids];
    try {
      // The answer decides what is removed, so no prune may run meanwhile.
      await this.#runner.locking(access, { args }, call);
      return true;
    } catch (error) {
      if (failedFor(error, "damaged")) return false;
      throw error;
    }
  }

  async #hasRepair(access: ResticAccess, { signal }: CallOptions): Promise<boolean> {
    return !/^restic 0\.1[4-6]\./.test(await this.#runner.briefly(access, ["version"], signal));
  }
}

function readFlags(share: Share): string[] {
  if (share === "none") return [];
  return [share === "all" ? "--read-data" : `--read-data-subset=${share.part}/${share.of}`];
}

// Without the cache, a check makes two requests for each snapshot. With it, it finds lost files, but no changed metadata.
function cacheFlags(access: ResticAccess, share: Share): string[] {
  return chargesForRequests(access) && typeof share === "object" && share.part > 1
    ? ["--with-cache"]
    : [];
}
