import { mkdir, readdir, rename, statfs } from "node:fs/promises";
import { uptime } from "node:os";
import { join } from "node:path";
import { KeyedMutex } from "../../../base/async/keyed-mutex.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { BackupOrder } from "../../../gen/skep/BackupOrder.ts";
import type { Copies } from "../../../worker/volumes/copies/copies.ts";
import { ifPresent } from "../../../worker/volumes/files.ts";
import { isOutOfSpace } from "../../storage/worker/rsync/free-space.ts";
import type { StagedMember } from "./backup-job.ts";
import {
  type Baseline,
  eraseBaseline,
  isCurrent,
  readBaseline,
  writeBaseline,
} from "./baseline.ts";
import { replaceWithPlaceholders, revertToPlaceholders } from "./placeholders.ts";
import { removeScratch } from "./scratch.ts";

export interface BaselinesDeps {
  readonly copies: Pick<Copies, "root" | "activeCopy">;
  readonly log: Logger;
  /** Aborted when the daemon stops. What is left then is cleaned up at the next start. */
  readonly signal: AbortSignal;
}

/**
 * This node's scratch folders, each named after a volume's copy. A folder is in `.backup` while a backup uses it, and in
 * `.backup-baselines` while it is retained as a baseline.
 */
export class Baselines {
  readonly #deps: BaselinesDeps;
  readonly #inUse: string;
  readonly #retained: string;
  readonly #byCopyId = new Map<string, Baseline>();
  /** Keeps a sweep from removing a retained folder while another takes its name. */
  readonly #mutex = new KeyedMutex();

  constructor(deps: BaselinesDeps) {
    this.#deps = deps;
    this.#inUse = join(deps.copies.root, ".backup");
    this.#retained = join(deps.copies.root, ".backup-baselines");
  }

  get isEmpty(): boolean {
    return this.#byCopyId.size === 0;
  }

  /** Whether a retained baseline builds on this snapshot. */
  hasParent(snapshotId: string): boolean {
    return [...this.#byCopyId.values()].some(({ parentId }) => parentId === snapshotId);
  }

  /** Takes over the baselines of an earlier daemon, also from its interrupted backups, and removes everything else. */
  async load(): Promise<void> {
    for (const copyId of (await ifPresent(readdir(this.#retained))) ?? []) {
      const baseline = await readBaseline(join(this.#retained, copyId));
      if (baseline === undefined) await removeScratch(join(this.#retained, copyId));
      else this.#byCopyId.set(copyId, baseline);
    }
    for (const copyId of (await ifPresent(readdir(this.#inUse))) ?? [])
      await this.release(join(this.#inUse, copyId));
  }

  /** Returns the scratch folder for a backup command, with the baseline if that follows the command's parent. */
  async take({
    copyId,
    parentSnapshotId = "",
  }: BackupOrder): Promise<Pick<StagedMember, "folder" | "baseline">> {
    const folder = join(this.#inUse, copyId);
    await removeScratch(folder);
    await mkdir(this.#inUse, { recursive: true, mode: 0o700 });
    return await this.#mutex.run(copyId, async () => {
      const baseline = this.#byCopyId.get(copyId);
      this.#byCopyId.delete(copyId);
      const retained = join(this.#retained, copyId);
      if (baseline?.backupId === parentSnapshotId) await rename(retained, folder).catch(() => {});
      await removeScratch(retained);
      return { folder, baseline: await readBaseline(folder) };
    });
  }

  /** Records that the staging snapshot `parentId` has the content of a member's placeholders. */
  async advance(member: StagedMember, parentId: string): Promise<Baseline> {
    const backupId = member.command().parentSnapshotId ?? "";
    return await this.#record(member, {
      parentId,
      backupId,
      markerId: member.baseline?.markerId ?? "",
    });
  }

  /** Makes a saved scratch copy the volume's baseline. If that fails, the next backup is a full one. */
  async retain(member: StagedMember, snapshotId: string, markerId: string): Promise<void> {
    await this.#retainOrRemove(member.folder, async () => {
      await eraseBaseline(member.folder);
      await replaceWithPlaceholders(member.folder, this.#deps.signal);
      return await this.#record(member, { parentId: snapshotId, backupId: snapshotId, markerId });
    });
  }

  /** Frees the space of a backup that did not finish, and retains the baseline that it had. */
  async release(folder: string): Promise<void> {
    await this.#retainOrRemove(folder, async () => {
      const baseline = await readBaseline(folder);
      if (baseline !== undefined) await revertToPlaceholders(folder, this.#deps.signal);
      return baseline;
    });
  }

  /** Removes obsolete baselines, and usable ones too while the disk is out of space. */
  async sweep(): Promise<void> {
    const { copies } = this.#deps;
    for (const [copyId, baseline] of [...this.#byCopyId]) {
      const isUsable = isCurrent(baseline, copies.activeCopy(baseline.volumeName)?.id, uptimeMs());
      if (isUsable && !isOutOfSpace(await statfs(copies.root))) continue;
      await this.#mutex.run(copyId, async () => {
        if (this.#byCopyId.get(copyId) !== baseline) return; // A backup has taken it meanwhile.
        this.#byCopyId.delete(copyId);
        await eraseBaseline(join(this.#retained, copyId));
        await removeScratch(join(this.#retained, copyId));
      });
    }
  }

  async #record(
    { volume, command, folder, baseline: before }: StagedMember,
    ids: Pick<Baseline, "parentId" | "backupId" | "markerId">,
  ): Promise<Baseline> {
    const savedAtMs = uptimeMs();
    const fullAtMs = before?.fullAtMs ?? savedAtMs;
    const baseline = {
      volumeName: volume.name,
      copyId: command().copyId,
      ...ids,
      savedAtMs,
      fullAtMs,
    };
    await writeBaseline(folder, baseline);
    return baseline;
  }

  async #retainOrRemove(
    folder: string,
    prepare: () => Promise<Baseline | undefined>,
  ): Promise<void> {
    try {
      const baseline = await prepare();
      if (baseline !== undefined) {
        await mkdir(this.#retained, { recursive: true, mode: 0o700 });
        await rename(folder, join(this.#retained, baseline.copyId));
        this.#byCopyId.set(baseline.copyId, baseline);
      }
    } catch (error) {
      if (this.#deps.signal.aborted) return;
      const fields = { folder, err: errorMessage(error) };
      this.#deps.log.warn(fields, "could not prepare the next incremental backup");
    }
    await eraseBaseline(folder);
    await removeScratch(folder);
  }
}

function uptimeMs(): number {
  return uptime() * 1000;
}
