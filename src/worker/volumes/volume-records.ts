import { mkdir, readdir, readlink, rm } from "node:fs/promises";
import { join } from "node:path";
import { makeFolderDurably, syncFolder, writeFileAtomic } from "../../base/atomic-file.ts";
import { errnoCode, failedPrecondition, isClusterError } from "../../base/errors.ts";
import { readJsonRecord } from "../../base/json-record.ts";
import { checkNotDockerVolume } from "./docker-volumes.ts";
import { exists, ifPresent } from "./files.ts";
import type { Trash } from "./trash.ts";
import { isVolumeName, needsMount, type Volume } from "./volume.ts";

/** How many records are read at once, so that thousands of volumes do not need as many file descriptors. */
const readsMax = 64;

/** Stores volumes on disk: `<root>/<name>/{_data,volume.json}`, and `fill` while the image's content is copied. */
export class VolumeRecords {
  readonly #root: string;
  readonly #trash: Trash;

  constructor(root: string, trash: Trash) {
    this.#root = root;
    this.#trash = trash;
  }

  /** The folder with the volume's content. */
  mountpoint(name: string): string {
    return join(this.#root, name, "_data");
  }

  /** A temporary folder for content that is being copied into the volume. */
  staging(name: string): string {
    return join(this.#root, name, "fill");
  }

  /** A local volume whose data was deleted by hand does not exist. */
  async find(name: string): Promise<Volume | undefined> {
    if (!isVolumeName(name)) return undefined;
    const record = await readRecord(join(this.#root, name));
    if (record === undefined) return undefined;
    if (!needsMount(record) && !(await exists(record.mountpoint))) return undefined;
    return { ...record, name };
  }

  /** All volumes, sorted by name, except those whose record is damaged. */
  async list(): Promise<Volume[]> {
    const names = (await readdir(this.#root).catch(() => [])).sort();
    const found: (Volume | undefined)[] = [];
    const find = (name: string) =>
      this.find(name).catch((error: unknown) => {
        if (isClusterError(error, "DATA_LOSS")) return undefined;
        throw error;
      });
    while (names.length > 0) {
      found.push(...(await Promise.all(names.splice(0, readsMax).map(find))));
    }
    return found.filter((volume) => volume !== undefined);
  }

  /** Creates the folder and the record of a volume that `find` does not find. */
  async create(volume: Volume): Promise<void> {
    const { name, mountpoint } = volume;
    const folder = join(this.#root, name);
    await checkNotDockerVolume(folder);
    const link = await readlink(mountpoint).catch(() => undefined);
    if (link !== undefined && !(await exists(mountpoint))) {
      const message = `volume ${name}: ${mountpoint} is a link to ${link}, which does not exist; mount its disk, or remove the link`;
      throw failedPrecondition(message);
    }
    // Remove stale metadata first. Otherwise a crash could leave an empty folder that passes for the old copy.
    if (await exists(folder)) {
      for (const file of ["volume.json", "sealed", "adoption"])
        await rm(join(folder, file), { force: true, recursive: true });
      await syncFolder(folder);
    }
    await mkdir(mountpoint, { recursive: true, mode: 0o755 });
    await writeRecord(folder, volume);
    await syncFolder(this.#root);
  }

  /** Replaces the record of a volume. */
  async write(volume: Volume): Promise<void> {
    const folder = join(this.#root, volume.name);
    if (needsMount(volume)) {
      await checkNotDockerVolume(folder);
      await makeFolderDurably(folder, 0o755);
      // Not `recursive`, because Node would then stat the mount point, which may hang.
      await mkdir(volume.mountpoint, { mode: 0o755 }).catch((error: unknown) => {
        if (errnoCode(error) !== "EEXIST") throw error;
      });
    }
    await writeRecord(folder, volume);
  }

  /** Moves the volume to the trash, which deletes it in the background. It must be unmounted first. */
  async remove({ name, copyId }: Volume): Promise<void> {
    await ifPresent(this.#trash.put(join(this.#root, name), copyId));
  }
}

/** The record in a volume's folder. Throws DATA_LOSS if it is damaged. */
export async function readRecord(folder: string): Promise<Volume | undefined> {
  const record = await ifPresent(
    readJsonRecord<Volume>(join(folder, "volume.json"), {
      isValid: ({ labels, options }) => Boolean(labels && options),
      recoveryHint: "delete it and create the volume again, which keeps its data",
    }),
  );
  // The stored mountpoint is out of date if the folder or the data root has moved.
  return record && { ...record, mountpoint: join(folder, "_data") };
}

/** Durably replaces the record in a volume's folder. */
export async function writeRecord(folder: string, volume: Volume): Promise<void> {
  await writeFileAtomic(join(folder, "volume.json"), JSON.stringify(volume));
}
