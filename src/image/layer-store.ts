import { createHash, randomUUID } from "node:crypto";
import { existsSync, renameSync } from "node:fs";
import { mkdir, readdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { finished } from "node:stream/promises";
import { CoalescedRun } from "../base/async/coalesced-run.ts";
import { KeyedMutex } from "../base/async/keyed-mutex.ts";
import { makeFolderDurably, syncFolder } from "../base/atomic-file.ts";
import { defined } from "../base/defined.ts";
import { ClusterError, isClusterError } from "../base/errors.ts";
import { isMissing } from "../base/exists.ts";
import { syncFileSystemOf } from "../base/kernel/sync-file-system.ts";
import type { ContentStore } from "./content-store.ts";
import { removeFolder } from "./folders.ts";
import type { StoredLayer } from "./image-index.ts";
import { decompress } from "./layers/decompress.ts";
import { type BackgroundSyncLock, LayerSync } from "./layers/layer-sync.ts";
import { layerPath } from "./layers/outlines.ts";
import type { ScannedLayer } from "./layers/scan.ts";

/** The highest accepted compression ratio. gzip reaches at most 1,032. */
const expansionMax = 1100;
/** The ratio limit applies only beyond this uncompressed size. */
const expansionFreeBytes = 256 * 2 ** 20;

type Chunks = AsyncIterable<Uint8Array>;

/** Stores unpacked layers by their diff id. Images with the same layer share it. */
export class LayerStore {
  readonly #root: string;
  readonly #folder: string;
  readonly #content: ContentStore;
  readonly #mutex = new KeyedMutex();
  /** The diff id of each blob that has been verified. */
  readonly #diffIds = new Map<string, string>();
  /** The total size of each layer's files, by diff id. */
  readonly #fileBytes = new Map<string, number>();
  readonly #syncLock: BackgroundSyncLock = { isTaken: false };
  readonly #flushing = new CoalescedRun(() => this.#syncAdopted());
  /** How many layers were left for `flush` to sync, and how many of those it has synced. */
  readonly #adopted = { count: 0, synced: 0 };
  #sequence = 0;

  constructor(root: string, content: ContentStore) {
    this.#root = root;
    this.#folder = join(root, "l"); // short, because layer paths must fit into the mount options
    this.#content = content;
  }

  async open(): Promise<void> {
    await makeFolderDurably(this.#folder, 0o711);
    for (const name of await readdir(this.#folder)) {
      if (name.startsWith("tmp")) await removeFolder(join(this.#folder, name));
    }
  }

  path(diffId: string): string {
    return layerPath(this.#root, diffId);
  }

  /** Whether a read has found the layer or its blob damaged. */
  isDamaged({ diffId, blob }: Pick<StoredLayer, "diffId" | "blob">): boolean {
    return this.#content.damaged.layers.has(diffId) || this.#content.damaged.blobs.has(blob);
  }

  /** A damaged layer counts as missing. */
  async has(diffId: string): Promise<boolean> {
    return !this.#content.damaged.layers.has(diffId) && !(await isMissing(this.path(diffId)));
  }

  /**
   * Unpacks an uncompressed layer from a stream, and stores its blob as an outline (the tar stream minus file
   * contents). Throws DATA_LOSS if the digest differs from `expected`.
   */
  async add(archive: Chunks, expected?: string): Promise<{ digest: string; size: number }> {
    return await this.#unpack(archive, expected, this.#content.temporaryPath());
  }

  /**
   * Unpacks a blob from a stream. `chunks` must itself verify the blob's digest, and throw on a mismatch. Throws
   * DATA_LOSS.
   */
  async addBlob(
    { diffId, blob, size }: Pick<StoredLayer, "diffId" | "blob" | "size">,
    chunks: Chunks,
  ): Promise<void> {
    const isUncompressed = blob === diffId;
    if (isUncompressed) await this.add(chunks, diffId);
    else await this.#unpack(decompressWithLimit(chunks, size), diffId, undefined);
    this.#diffIds.set(blob, diffId);
  }

  /** Creates a temporary folder in which to build a layer. The caller removes it; `open` cleans up after a crash. */
  async draftFolder(): Promise<string> {
    const folder = this.#temporaryPath();
    await mkdir(folder, { mode: 0o700 });
    return folder;
  }

  /**
   * Moves a scanned draft folder into the store, unless the layer already exists. Does not sync, so call `flush` before
   * persisting any reference to the layer.
   */
  async adopt(files: string, outline: string, scanned: ScannedLayer): Promise<StoredLayer> {
    const { digest, size, fileBytes } = scanned;
    await this.#mutex.run("rename", async () => {
      // Images already refer to a damaged layer, so its replacement must be synced now rather than at `flush`.
      const isRepair = this.isDamaged({ diffId: digest, blob: digest });
      if (isRepair) await syncFileSystemOf(files);
      if (!(await this.has(digest))) await this.#install(files, digest);
      if (isRepair || !(await this.#content.has(digest)))
        await this.#content.useOutline(outline, digest, size);
      this.#adopted.count += 1;
    });
    this.#fileBytes.set(digest, fileBytes);
    const mediaType = "application/vnd.oci.image.layer.v1.tar";
    return { diffId: digest, blob: digest, size, mediaType, fileBytes };
  }

  /** Resolves when all adopted layers are on the disk. */
  async flush(): Promise<void> {
    // Read under the lock, because `adopt` makes a layer visible shortly before counting it.
    const count = await this.#mutex.run("rename", async () => this.#adopted.count);
    if (this.#adopted.synced < count) await this.#flushing.request();
  }

  /** Unpacks a stored blob unless the layer exists. Throws DATA_LOSS when its content does not match the diff id. */
  async ensure(diffId: string, blob: string): Promise<void> {
    await this.#mutex.run(diffId, async () => {
      const hasLayer = await this.has(diffId);
      const isBlobVerified = blob === diffId || this.#diffIds.get(blob) === diffId;
      if (hasLayer && isBlobVerified) return;
      const size = await this.#content.size(blob);
      const file = this.#content.stream(blob);
      try {
        if (!hasLayer) return await this.addBlob({ diffId, blob, size }, file);
        // The layer exists, but the blob is what gets saved and pushed, so verify it anyway.
        const hash = createHash("sha256");
        for await (const chunk of decompressWithLimit(file, size)) hash.update(chunk);
        checkDiffId(diffId, `sha256:${hash.digest("hex")}`);
        this.#diffIds.set(blob, diffId);
      } catch (error) {
        // Read the blob to its end, which checks its digest and marks it if it is the damaged part.
        if (isClusterError(error, "DATA_LOSS"))
          await finished(this.#content.stream(blob).resume()).catch(() => {});
        throw error;
      } finally {
        // An open file would keep its space after the blob is removed.
        file.destroy();
      }
    });
  }

  /** Like `ensure`, for a layer of the index, which has been verified before. */
  async restore({ diffId, blob, fileBytes }: StoredLayer): Promise<void> {
    this.#diffIds.set(blob, diffId);
    if (fileBytes !== undefined) this.#fileBytes.set(diffId, fileBytes);
    // Keep an image with a damaged layer: most of its files may be intact, and this may be the only node that has it.
    if (this.isDamaged({ diffId, blob }) && existsSync(this.path(diffId))) return;
    await this.ensure(diffId, blob);
  }

  /** Adds the size of the layer's files, if it is known. */
  withFileBytes(layer: StoredLayer): StoredLayer {
    return { ...layer, ...defined({ fileBytes: this.#fileBytes.get(layer.diffId) }) };
  }

  /** Removes all layers except those in `keep` (diff ids) and `usedPaths`. */
  async removeExcept(keep: ReadonlySet<string>, usedPaths: ReadonlySet<string>): Promise<void> {
    const retainedPaths = new Set([...[...keep].map((diffId) => this.path(diffId)), ...usedPaths]);
    for (const [blob, diffId] of this.#diffIds) {
      if (!retainedPaths.has(this.path(diffId))) this.#diffIds.delete(blob);
    }
    for (const diffId of this.#fileBytes.keys()) {
      if (!retainedPaths.has(this.path(diffId))) this.#fileBytes.delete(diffId);
    }
    for (const name of await readdir(this.#folder)) {
      const path = join(this.#folder, name);
      if (retainedPaths.has(path) || name.startsWith("tmp")) continue;
      // Containers may still have a replaced, damaged layer mounted (see `#install`).
      if (usedPaths.has(path.replace(/\.replaced-[\w-]+$/, ""))) continue;
      // Rename first, so that a partly deleted layer can never be used.
      const removed = this.#temporaryPath();
      await rename(path, removed);
      await removeFolder(removed);
    }
    const marks = this.#content.damaged.layers;
    for (const diffId of marks.all())
      if (!retainedPaths.has(this.path(diffId))) await marks.clear(diffId);
  }

  // Moves a layer into place. A damaged layer there is renamed aside, since running containers may have it mounted.
  async #install(files: string, diffId: string): Promise<void> {
    const path = this.path(diffId);
    const { damaged, outlined } = this.#content;
    if (!damaged.layers.has(diffId)) return await rename(files, path);
    // Synchronous, so that no container is mounted between the two renames.
    if (existsSync(path)) renameSync(path, `${path}.replaced-${randomUUID()}`);
    renameSync(files, path);
    await syncFolder(this.#folder);
    await damaged.layers.clear(diffId);
    // A blob stored as an outline is read from the layer's files, so it is now repaired too.
    if (outlined.has(diffId)) await damaged.blobs.clear(diffId);
  }

  /** For crash safety, the order is: verify and sync the layer, rename it into place, then install its outline. */
  async #unpack(
    archive: Chunks,
    expected: string | undefined,
    outline: string | undefined,
  ): Promise<{ digest: string; size: number }> {
    const { thread } = this.#content;
    const temporary = this.#temporaryPath();
    await mkdir(temporary, { mode: 0o755 });
    let isRenamed = false;
    let sync: LayerSync | undefined;
    try {
      sync = await LayerSync.open(temporary, this.#syncLock);
      const hash = createHash("sha256");
      let size = 0;
      const hashed = async function* (): Chunks {
        for await (const chunk of archive) {
          hash.update(chunk);
          size += chunk.length;
          sync?.wrote(chunk.length);
          yield chunk;
        }
      };
      const options = { outline, isDurable: true, stopsAtRoot: true };
      const fileBytes = await thread.unpack(hashed(), temporary, options);
      const digest = `sha256:${hash.digest("hex")}`;
      checkDiffId(expected ?? digest, digest);
      await sync.finish();
      await this.#mutex.run("rename", async () => {
        if (await this.has(digest)) return;
        await this.#install(temporary, digest);
        isRenamed = true;
      });
      this.#fileBytes.set(digest, fileBytes);
      if (outline !== undefined && (isRenamed || !(await this.#content.has(digest)))) {
        await this.#content.useOutline(outline, digest, size);
        await syncFolder(dirname(this.#content.path(digest)));
      }
      await syncFolder(this.#folder);
      return { digest, size };
    } catch (error) {
      // The layer or its outline may be in place already, and a retry would then find nothing to do.
      this.#adopted.count += 1;
      throw error;
    } finally {
      await sync?.close();
      if (!isRenamed) await removeFolder(temporary);
      if (outline !== undefined) await rm(outline, { force: true });
    }
  }

  async #syncAdopted(): Promise<void> {
    const { count, synced } = this.#adopted;
    if (synced === count) return;
    await syncFileSystemOf(this.#folder);
    this.#adopted.synced = count;
  }

  #temporaryPath(): string {
    this.#sequence += 1;
    return join(this.#folder, `tmp${this.#sequence}`);
  }
}

function checkDiffId(diffId: string, found: string): void {
  if (found === diffId) return;
  throw new ClusterError(
    "DATA_LOSS",
    `layer ${diffId} is damaged: its content's digest is ${found}`,
  );
}

async function* decompressWithLimit(blob: Chunks, compressedBytes: number): Chunks {
  let bytes = 0;
  for await (const chunk of decompress(blob)) {
    bytes += chunk.length;
    if (bytes > expansionFreeBytes && bytes > compressedBytes * expansionMax) {
      throw new ClusterError(
        "RESOURCE_EXHAUSTED",
        "the layer is refused: its compression ratio is too high",
      );
    }
    yield chunk;
  }
}
