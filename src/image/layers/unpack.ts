import {
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readlinkSync,
  rmSync,
  type Stats,
  symlinkSync,
} from "node:fs";
import { ClusterError, errnoCode, failedPrecondition } from "../../base/errors.ts";
import { decodePath, encodePath } from "../../base/tar/file-names.ts";
import { readTar, type TarEntry } from "../../base/tar/read-tar.ts";
import type { TarHeader } from "../../base/tar/tar-header.ts";
import { createFile, setMetadata } from "./blocking-files.ts";
import { isWhiteoutDevice, linkTarget, makeNodeEntry, timeOf } from "./entry-files.ts";
import { classifyEntry, type EntryPath, invalidLayerError, parseEntryPath } from "./entry-path.ts";
import { makeNode, opaqueXattr, setXattr } from "./linux-files.ts";
import { OutlineWriter } from "./outline-file.ts";
import { decodeSparse, type FileContent } from "./sparse-file.ts";

export interface UnpackOptions {
  /** Limits against layers that would fill the disk. */
  readonly entriesMax?: number;
  readonly bytesMax?: number;
  /** Where to write the archive's outline: its tar stream without the file contents. */
  readonly outline?: string | undefined;
  /** Whether the files will be synced afterwards. */
  readonly isDurable?: boolean;
  /** Whether ".." at the root means the root, as in a container. Otherwise such a path is refused. */
  readonly stopsAtRoot?: boolean;
}

/** The limit that Linux has for the symbolic links in one path. */
const linksMax = 40;

/**
 * Unpacks an uncompressed layer into the empty folder `root`, and converts whiteouts for overlayfs. Nothing is written
 * outside `root`. No other process may write to `root` meanwhile, because checks and writes are separate system calls.
 * Returns the total size of the files. The calls block, so the daemon runs this in its `LayerThread`.
 */
export async function unpackLayer(
  source: AsyncIterable<Uint8Array>,
  root: string,
  options: UnpackOptions = {},
): Promise<number> {
  const outline = options.outline
    ? new OutlineWriter({ outline: options.outline, root })
    : undefined;
  const layer = new LayerWriter(root, options, outline);
  try {
    for await (const entry of readTar(source, { onBytes: (bytes) => outline?.add(bytes) })) {
      await layer.write(entry);
    }
    outline?.finish();
    return layer.finish();
  } catch (error) {
    // A system error, such as a full disk, does not mean that the layer is damaged.
    const isSystemError = error instanceof Error && "syscall" in error;
    if (error instanceof ClusterError || isSystemError) throw error;
    throw new ClusterError("DATA_LOSS", "the layer is not a tar archive", { cause: error });
  } finally {
    outline?.close();
  }
}

class LayerWriter {
  readonly #root: string;
  readonly #options: UnpackOptions;
  readonly #outline: OutlineWriter | undefined;
  /** Paths that are known to be folders, so that each is checked only once. */
  readonly #folders = new Set<string>([""]);
  /** The times of folders, which are set at the end because each new entry changes them. */
  readonly #folderTimes = new Map<string, Date>();
  #entries = 0;
  #bytes = 0;

  constructor(root: string, options: UnpackOptions, outline: OutlineWriter | undefined) {
    this.#root = root;
    this.#options = options;
    this.#outline = outline;
  }

  async write(packed: TarEntry): Promise<void> {
    const { entriesMax = 1_000_000, bytesMax = 64 * 2 ** 30 } = this.#options;
    const sparse = decodeSparse(packed);
    const { header, content } = sparse ?? packed;
    this.#entries += 1;
    // On the disk and for Docker, the size of a symbolic link is the length of its target.
    this.#bytes +=
      header.size + (header.type === "symlink" ? encodePath(header.linkname).length : 0);
    if (this.#entries > entriesMax || this.#bytes > bytesMax) {
      throw new ClusterError(
        "RESOURCE_EXHAUSTED",
        `the layer is refused: it has more than ${entriesMax} files or ${bytesMax} bytes`,
      );
    }
    const path = this.#resolveParents(header.name);
    const entry = classifyEntry(path);
    this.#ensureParents(path);
    const parent = path.slice(0, -1);
    switch (entry.kind) {
      case "ignored":
        return;
      case "opaque":
        this.#markOpaque(this.#hostPath(parent));
        return;
      case "whiteout":
        this.#whiteout([...parent, entry.name]);
        return;
      case "plain":
        await this.#writeEntry(path, header, content, sparse !== undefined);
        return;
      default:
        entry satisfies never;
    }
  }

  finish(): number {
    for (const [path, time] of this.#folderTimes) lutimesSync(this.#hostPath([path]), time, time);
    return this.#bytes;
  }

  async #writeEntry(
    path: EntryPath,
    header: TarHeader,
    content: FileContent,
    isSparse: boolean,
  ): Promise<void> {
    const target = this.#hostPath(path);
    const type = header.type;
    if (path.length === 0 && type !== "directory") {
      throw invalidLayerError("its root is not a folder");
    }
    const existing = statOrAbsent(target);
    // An earlier entry of this layer may have hidden the name in lower layers.
    const wasWhiteout = existing !== undefined && isWhiteout(existing);
    const mergesFolders = existing?.isDirectory() === true && type === "directory";
    if (existing !== undefined && !mergesFolders) {
      // The outline may refer to the files that are about to be removed.
      if (existing.isFile() || existing.isDirectory()) this.#outline?.inlineAllContent();
      rmSync(target, { recursive: true, force: true });
      if (existing.isDirectory()) this.#forget(path);
    }
    switch (type) {
      case "file":
        if (!isSparse) this.#outline?.addFileReference(encodePath(path.join("/")), header.size);
        await createFile(target, header, content, this.#options.isDurable ? "later" : "never");
        return;
      case "directory":
        if (existing === undefined || !existing.isDirectory()) mkdirSync(target, { mode: 0o755 });
        this.#folders.add(path.join("/"));
        if (wasWhiteout) this.#markOpaque(target);
        setMetadata(target, header);
        this.#folderTimes.set(path.join("/"), timeOf(header));
        return;
      case "symlink":
        symlinkSync(encodePath(linkTarget(header)), target);
        setMetadata(target, header);
        return;
      case "link":
        this.#hardLink(target, linkTarget(header));
        return;
      case "character-device":
      case "block-device":
      case "fifo":
        if (isWhiteoutDevice(header)) return this.#whiteout(path);
        makeNodeEntry(target, type, header);
        setMetadata(target, header);
        return;
      default:
        throw invalidLayerError(`entry "${header.name}" is of an unknown type`);
    }
  }

  /** The link's target must be a file of this layer. */
  #hardLink(target: Buffer, name: string): void {
    const source = this.#resolveParents(name);
    const found = statOrAbsent(this.#hostPath(source));
    if (found === undefined || found.isDirectory()) {
      throw invalidLayerError(`it has a hard link to "${name}", which is no file of the layer`);
    }
    linkSync(this.#hostPath(source), target);
  }

  /** For overlayfs, a character device 0:0 hides the name in lower layers. */
  #whiteout(path: EntryPath): void {
    const target = this.#hostPath(path);
    const existing = statOrAbsent(target);
    if (existing?.isDirectory() === true) this.#markOpaque(target);
    else if (existing === undefined) makeNode(target, "character-device", 0, 0, 0);
  }

  #markOpaque(folder: Buffer): void {
    if (!setXattr(folder, opaqueXattr, Buffer.from("y"))) {
      throw failedPrecondition(
        `cannot unpack an image to ${folder}: its file system has no trusted extended attributes; use one that does, such as ext4 or XFS`,
      );
    }
  }

  /** Creates the missing parent folders of an entry. */
  #ensureParents(path: EntryPath): void {
    for (let length = 1; length < path.length; length += 1) {
      const parts = path.slice(0, length);
      if (this.#folders.has(parts.join("/"))) continue;
      const hostPath = this.#hostPath(parts);
      const found = statOrAbsent(hostPath);
      if (found === undefined) mkdirSync(hostPath, { mode: 0o755 });
      else if (isWhiteout(found)) {
        // The folder replaces one that this layer has removed, so the lower content must stay hidden.
        rmSync(hostPath);
        mkdirSync(hostPath, { mode: 0o755 });
        this.#markOpaque(hostPath);
      } else if (!found.isDirectory()) {
        throw invalidLayerError(
          `it has an entry below "${parts.join("/")}", which is not a folder`,
        );
      }
      this.#folders.add(parts.join("/"));
    }
  }

  /**
   * Follows the symbolic links among the parents of a path as if the layer were the root of the file system. No parent
   * of the result is a link, so the kernel never follows one.
   */
  #resolveParents(entryName: string): EntryPath {
    const path = parseEntryPath(entryName, this.#options.stopsAtRoot);
    const pending = path.slice(0, -1);
    if (this.#folders.has(pending.join("/"))) return path;
    let resolved: EntryPath = [];
    let links = 0;
    for (let part = pending.shift(); part !== undefined; part = pending.shift()) {
      const next =
        part === ".." ? resolved.slice(0, -1) : parseEntryPath([...resolved, part].join("/"));
      const found = statOrAbsent(this.#hostPath(next));
      if (found?.isSymbolicLink() !== true) {
        resolved = next;
        continue;
      }
      links += 1;
      if (links > linksMax) {
        throw invalidLayerError(
          `"${path.join("/")}" leads through more than ${linksMax} symbolic links`,
        );
      }
      const target = decodePath(readlinkSync(this.#hostPath(next), "buffer"));
      if (target.startsWith("/")) resolved = [];
      pending.unshift(...target.split("/").filter((name) => name !== "" && name !== "."));
    }
    return [...resolved, ...path.slice(-1)];
  }

  /** Forgets a folder that another entry has replaced, and all folders below it. */
  #forget(path: EntryPath): void {
    const name = path.join("/");
    for (const folder of this.#folders) {
      if (folder !== name && !folder.startsWith(`${name}/`)) continue;
      this.#folders.delete(folder);
      this.#folderTimes.delete(folder);
    }
  }

  #hostPath(path: EntryPath): Buffer {
    return encodePath(`${this.#root}/${path.join("/")}`);
  }
}

function isWhiteout(stats: Stats): boolean {
  return stats.isCharacterDevice() && stats.rdev === 0;
}

function statOrAbsent(path: Buffer): Stats | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false });
  } catch (error) {
    if (errnoCode(error) === "ENOTDIR") return undefined;
    throw error;
  }
}
