import { randomUUID } from "node:crypto";
import { opendirSync, renameSync, rmSync } from "node:fs";
import type { WrittenFileSystems } from "../../base/kernel/sync-file-system.ts";
import { encodePath } from "../../base/tar/file-names.ts";
import type { OpenFolder } from "./archive-folders.ts";

/** A batch is committed at either limit. They bound what a crash leaves behind, and the space for two versions. */
const filesMax = 1_000;
const bytesMax = 64 * 2 ** 20;

/** The start time tells the files of this process, in any of its threads, from those that a crash has left. */
const ownPrefix = `.skep-${Math.floor(performance.timeOrigin)}-`;
const stagedName = /^\.skep-\d+-[\da-f-]{36}-\d+$/;

/** A name in an open folder. */
export interface Place {
  readonly folder: OpenFolder;
  readonly name: string;
}

/** The path of a place for system calls. */
export function hostPathOf({ folder, name }: Place): Buffer {
  return encodePath(`${folder.hostPath}/${name}`);
}

/**
 * Files that have temporary names until they are on the disk, so that a power cut leaves the old or the new version.
 * One syncfs(2) for a batch takes about as long as one fsync(2). The folders must stay open until the commit.
 *
 * On a network file system, each file is synced by its writer and gets its name at once: the process that writes there
 * is killed when a copy is cancelled, and a temporary file may belong to a running copy of another node.
 */
export class StagedFiles {
  readonly #written: Pick<WrittenFileSystems, "sync">;
  readonly #isRemote: boolean;
  readonly #prefix = `${ownPrefix}${randomUUID()}`;
  readonly #sweptFolders = new Set<string>();
  readonly #byPlace = new Map<string, { readonly temporary: Buffer; readonly target: Buffer }>();
  #sequence = 0;
  #bytes = 0;

  constructor(written: Pick<WrittenFileSystems, "sync">, isRemote: boolean) {
    this.#written = written;
    this.#isRemote = isRemote;
  }

  get isFull(): boolean {
    return this.#byPlace.size >= filesMax || this.#bytes >= bytesMax;
  }

  /** The temporary path of the file that is staged for this place. */
  find(place: Place): Buffer | undefined {
    return this.#byPlace.get(keyOf(place))?.temporary;
  }

  /** Stages the file that `create` makes, for a place that has none yet. It is not committed before it is whole. */
  async add(place: Place, sizeBytes: number, create: (path: Buffer) => unknown): Promise<void> {
    if (!this.#isRemote && !this.#sweptFolders.has(place.folder.id)) {
      this.#sweptFolders.add(place.folder.id);
      removeLeftovers(place.folder);
    }
    this.#sequence += 1;
    const temporary = hostPathOf({ ...place, name: `${this.#prefix}-${this.#sequence}` });
    try {
      await create(temporary);
    } catch (error) {
      rmSync(temporary, { force: true });
      throw error;
    }
    this.#byPlace.set(keyOf(place), { temporary, target: hostPathOf(place) });
    this.#bytes += sizeBytes;
    if (this.#isRemote) this.#rename();
  }

  /** Gives the files their names, which are durable after the next sync. */
  async commit(): Promise<void> {
    if (this.#byPlace.size === 0) return;
    await this.#written.sync();
    this.#rename();
  }

  #rename(): void {
    for (const [key, { temporary, target }] of this.#byPlace) {
      renameSync(temporary, target);
      this.#byPlace.delete(key);
    }
    this.#bytes = 0;
  }

  /** Removes the files that are not committed. */
  discard(): void {
    for (const { temporary } of this.#byPlace.values()) {
      try {
        rmSync(temporary, { force: true });
      } catch {
        // The error that has ended the copy says more, and the other files must still be removed.
      }
    }
  }
}

/** Removes the files that an earlier process has staged in a folder. */
function removeLeftovers({ hostPath }: OpenFolder): void {
  using entries = opendirSync(hostPath);
  for (let entry = entries.readSync(); entry !== null; entry = entries.readSync()) {
    const { name } = entry;
    if (stagedName.test(name) && !name.startsWith(ownPrefix) && entry.isFile())
      rmSync(`${hostPath}/${name}`, { force: true });
  }
}

function keyOf({ folder, name }: Place): string {
  return `${folder.id}/${name}`;
}
