import { createHash } from "node:crypto";
import { mkdir, readdir, stat, utimes } from "node:fs/promises";
import { join } from "node:path";
import { managedPathIn } from "../../../api/syntax/managed-volume.ts";
import { deviceLocationOf } from "../../../api/syntax/storage-path.ts";
import { setMarker, syncFolder } from "../../../base/atomic-file.ts";
import { isDiskFailure } from "../../../base/errors.ts";
import { bytesToBase36 } from "../../../base/ids.ts";
import { syncFileSystemOf } from "../../../base/kernel/sync-file-system.ts";
import { optionsDigestOf } from "../../../model/volumes/other-options.ts";
import type { DiskHealth } from "../../pressure/disk-health.ts";
import { exists, ifPresent, isEmptyFolder, moveFolder } from "../files.ts";
import { checkNotDockers } from "../older-versions/dockers-volumes.ts";
import type { Trash } from "../trash.ts";
import { isAnonymous, isCopyId, isVolumeName, needsMount, type Volume } from "../volume.ts";
import { readRecord, writeRecord } from "../volume-records.ts";
import { readAdoptionMark } from "./adoption-mark.ts";
import { type Copy, isUnderName, type NewCopy } from "./copy.ts";
import { readGeneration } from "./generation-file.ts";
import { isUntouched } from "./untouched.ts";

const placeLengthMax = 120;

/**
 * The copies on disk: `<root>/<name>` is the active one, and `<root>/.copies/<id>` are the others. Each change takes
 * effect by one rename or one marker file, so a crash leaves the state before or after it. Calls for one volume must not
 * overlap.
 */
export class CopyFolders {
  readonly #root: string;
  readonly #others: string;
  readonly #trash: Trash;
  readonly #disk: DiskHealth;
  /** The ids of sealed copies whose disk has not taken the marker. It takes nothing from containers either. */
  readonly #sealedInMemory = new Set<string>();

  constructor(root: string, trash: Trash, disk: DiskHealth) {
    this.#disk = disk;
    this.#root = root;
    this.#others = join(root, ".copies");
    this.#trash = trash;
  }

  /** The names that may have an active copy. */
  async names(): Promise<string[]> {
    return ((await ifPresent(readdir(this.#root))) ?? []).filter(isVolumeName);
  }

  /** The ids of the incoming and set-aside copies. Deletes folders whose creation was interrupted. */
  async openOthers(): Promise<string[]> {
    // It is created now, because a full disk has no room for it. The first copy tries again.
    await mkdir(this.#others, { recursive: true, mode: 0o700 }).catch(() => {});
    const ids = ((await ifPresent(readdir(this.#others))) ?? []).filter(isCopyId);
    for (const id of ids) {
      const folder = join(this.#others, id);
      const hasRecord = await exists(join(folder, "volume.json"));
      if (!hasRecord && !(await hasData(folder))) await this.#trash.put(folder);
    }
    return ids;
  }

  /** The copy under a name. A volume without an id gets one here. */
  async readActive(name: string): Promise<Copy | undefined> {
    const folder = join(this.#root, name);
    const record = await readRecord(folder);
    if (record === undefined || isAnonymous(record)) return undefined;
    // A folder that was copied by hand has the record of another volume.
    const id = (record.name === name && record.copyId) || (await giveId(folder, record, name));
    const { labels, mountpoint: dataPath } = record;
    const common = { id, name, labels, dataPath, sinceMs: record.createdAtMs };
    // A file server that does not answer would block each look at the data.
    if (needsMount(record)) {
      const place = record.plugin?.name ?? record.options["device"] ?? "";
      const optionsDigest = optionsDigestOf(record.options);
      const location = deviceLocationOf(record.plugin?.name, record.options);
      const storage = {
        place: place.slice(0, placeLengthMax),
        optionsDigest,
        ...(location && { location }),
      };
      return { ...common, state: "COPY_EXTERNAL", isEmpty: false, isSealed: false, storage };
    }
    const isEmpty = await ifPresent(isEmptyFolder(dataPath));
    if (isEmpty === undefined) return undefined;
    const isSealed = this.#sealedInMemory.has(id) || (await exists(join(folder, "sealed")));
    const generation = await readGeneration(folder);
    const adoption = await readAdoptionMark(dataPath);
    // Tasks must wait for an unfinished copy also before its first file has arrived.
    const marked = adoption && { adoption, isEmpty: isEmpty && adoption.isFinished };
    return {
      ...common,
      ...generation,
      state: "COPY_ACTIVE",
      isEmpty,
      isSealed,
      ...marked,
      ...(managedPathIn(labels) !== undefined && {
        isUntouched: !adoption && (await isUntouched(dataPath)),
      }),
    };
  }

  /** An incoming or set-aside copy. */
  async readOther(id: string): Promise<Copy | undefined> {
    const folder = join(this.#others, id);
    const record = await readRecord(folder);
    if (record === undefined) return undefined;
    const { name, labels, mountpoint: dataPath } = record;
    const isEmpty = await ifPresent(isEmptyFolder(dataPath));
    if (isEmpty === undefined) return undefined;
    const state = (await exists(join(folder, "incoming"))) ? "COPY_INCOMING" : "COPY_ASIDE";
    const sinceMs = Math.round((await stat(folder)).mtimeMs);
    const copy: Copy = { id, name, state, dataPath, labels, isEmpty, isSealed: false, sinceMs };
    const hasWrites =
      state === "COPY_ASIDE" &&
      managedPathIn(labels) !== undefined &&
      !(await isUntouched(dataPath));
    return hasWrites ? { ...copy, hasWrites } : copy;
  }

  async createIncoming({ id, name, labels }: NewCopy, nowMs: number): Promise<void> {
    await checkNotDockers(join(this.#root, name));
    const folder = join(this.#others, id);
    const mountpoint = join(folder, "_data");
    await mkdir(this.#others, { recursive: true, mode: 0o700 });
    await mkdir(folder, { recursive: true, mode: 0o755 });
    // The marker comes first, because a record without it would stand for a complete copy.
    await setMarker(join(folder, "incoming"), true);
    await mkdir(mountpoint, { recursive: true, mode: 0o755 });
    const record = { name, mountpoint, labels, options: {}, createdAtMs: nowMs, copyId: id };
    await writeRecord(folder, record);
    await syncFolder(this.#others);
  }

  async complete(copy: Copy): Promise<void> {
    await syncFileSystemOf(copy.dataPath);
    await setMarker(join(this.#folderOf(copy), "incoming"), false);
  }

  async setSealed(copy: Copy, isSealed: boolean): Promise<void> {
    this.#sealedInMemory.delete(copy.id);
    try {
      await this.#disk.unlessSick(() => setMarker(join(this.#folderOf(copy), "sealed"), isSealed));
    } catch (error) {
      if (!isSealed || !isDiskFailure(error)) throw error;
      this.#sealedInMemory.add(copy.id);
    }
  }

  async setAside(copy: Copy, nowMs: number): Promise<void> {
    const folder = this.#folderOf(copy);
    // The time is not written to the record, for which a full disk would have no room.
    await utimes(folder, nowMs / 1000, nowMs / 1000);
    await moveFolder(folder, join(this.#others, copy.id));
  }

  /** Puts a set-aside copy under its name, which has no copy. */
  async activate(copy: Copy): Promise<void> {
    const folder = this.#folderOf(copy);
    const record = await readRecord(folder);
    if (record !== undefined && record.copyId !== copy.id) {
      await writeRecord(folder, { ...record, copyId: copy.id });
    }
    await this.setSealed(copy, false);
    const target = join(this.#root, copy.name);
    await checkNotDockers(target);
    // What is left of a volume may lie there. Data whose record is gone is kept, since nobody has asked to delete it.
    if (await hasData(target)) await moveFolder(target, join(this.#others, `before-${copy.id}`));
    else if (await exists(target)) await this.#trash.put(target);
    await moveFolder(folder, target);
  }

  /** An incoming copy was never the data of a volume, so its id is not remembered. */
  async discard(copy: Copy): Promise<void> {
    await this.#trash.put(this.#folderOf(copy), copy.state === "COPY_INCOMING" ? "" : copy.id);
  }

  #folderOf(copy: Copy): string {
    return isUnderName(copy) ? join(this.#root, copy.name) : join(this.#others, copy.id);
  }
}

// The id is derived from the old record's file, so it stays the same if a full disk does not take the new record.
async function giveId(folder: string, record: Volume, name: string): Promise<string> {
  const { ino, mtimeNs } = await stat(join(folder, "volume.json"), { bigint: true });
  const hash = createHash("sha256").update(`${name} ${record.createdAtMs} ${ino} ${mtimeNs}`);
  const copyId = bytesToBase36(hash.digest()).slice(-25);
  await writeRecord(folder, { ...record, name, copyId }).catch(() => {});
  return copyId;
}

async function hasData(folder: string): Promise<boolean> {
  return (await ifPresent(isEmptyFolder(join(folder, "_data")))) === false;
}
