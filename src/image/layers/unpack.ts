import type { Stats } from "node:fs";
import { link, lstat, lutimes, mkdir, readlink, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import tar from "tar-stream";
import { ClusterError, errnoCode } from "../../base/errors.ts";
import {
  applyMetadata,
  linkTarget,
  makeNodeEntry,
  timeOf,
  withPaxFields,
  writeFileEntry,
} from "./entry-files.ts";
import { classifyEntry, type EntryPath, parseEntryPath } from "./entry-path.ts";
import { HeaderBytes } from "./header-bytes.ts";
import { makeNode, opaqueXattr, setXattr } from "./linux-files.ts";
import { expandSparse } from "./sparse-file.ts";
import { feedTar } from "./tar-feed.ts";

/** Limits against layers that would fill the disk. */
export interface UnpackLimits {
  readonly entriesMax: number;
  readonly bytesMax: number;
}

export const defaultUnpackLimits: UnpackLimits = { entriesMax: 1_000_000, bytesMax: 64 * 2 ** 30 };

/** The limit that Linux has for the symbolic links in one path. */
const linksMax = 40;

/**
 * Unpacks an uncompressed layer into the empty folder `root`, and converts whiteouts for overlayfs. Throws DATA_LOSS
 * for an entry that would be written outside `root`. No other process may write to `root`
 * meanwhile, because checks and writes are separate system calls. Returns the total size of the files.
 */
export async function unpackLayer(
  source: AsyncIterable<Uint8Array>,
  root: string,
  limits: UnpackLimits = defaultUnpackLimits,
): Promise<number> {
  const extract = tar.extract();
  const headers = new HeaderBytes();
  const feeding = feedTar(headers.watch(source), extract);
  const layer = new LayerWriter(root, limits);
  try {
    for await (const entry of extract) {
      const header = withPaxFields(headers.restore(entry.header));
      await layer.write(...expandSparse(header, entry as AsyncIterable<Uint8Array>));
      entry.resume();
    }
    await feeding;
    return await layer.finish();
  } catch (error) {
    extract.destroy(null);
    // The error of the source, such as a damaged blob, is more precise than the tar parser's.
    await feeding.catch((cause: unknown) => {
      if (cause instanceof ClusterError) throw cause;
    });
    // A system error, such as a full disk, does not mean that the layer is damaged.
    const isSystemError = error instanceof Error && "syscall" in error;
    if (error instanceof ClusterError || isSystemError) throw error;
    throw new ClusterError("DATA_LOSS", "the layer is not a tar archive", { cause: error });
  }
}

class LayerWriter {
  readonly #root: string;
  readonly #limits: UnpackLimits;
  /** Paths that are known to be folders, so that each is checked only once. */
  readonly #folders = new Set<string>([""]);
  /** The times of folders, which are set at the end because each new entry changes them. */
  readonly #folderTimes: [string, Date][] = [];
  #entries = 0;
  #bytes = 0;

  constructor(root: string, limits: UnpackLimits) {
    this.#root = root;
    this.#limits = limits;
  }

  async write(header: tar.Header, content: AsyncIterable<Uint8Array>): Promise<void> {
    this.#entries += 1;
    // On the disk and for Docker, the size of a symbolic link is the length of its target.
    this.#bytes +=
      (header.size ?? 0) +
      (header.type === "symlink" ? Buffer.byteLength(header.linkname ?? "") : 0);
    if (this.#entries > this.#limits.entriesMax || this.#bytes > this.#limits.bytesMax) {
      throw new ClusterError(
        "RESOURCE_EXHAUSTED",
        `the layer is refused: it has more than ${this.#limits.entriesMax} files or ${this.#limits.bytesMax} bytes`,
      );
    }
    const path = await this.#resolveParents(parseEntryPath(header.name));
    const entry = classifyEntry(path);
    await this.#ensureParents(path);
    const parent = path.slice(0, -1);
    switch (entry.kind) {
      case "ignored":
        return;
      case "opaque":
        this.#markOpaque(this.#hostPath(parent));
        return;
      case "whiteout":
        await this.#whiteout([...parent, entry.name]);
        return;
      case "plain":
        await this.#writeEntry(path, header, content);
        return;
      default:
        entry satisfies never;
    }
  }

  async finish(): Promise<number> {
    for (const [path, time] of this.#folderTimes.reverse()) await lutimes(path, time, time);
    return this.#bytes;
  }

  async #writeEntry(
    path: EntryPath,
    header: tar.Header,
    content: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const target = this.#hostPath(path);
    const type = header.type;
    if (path.length === 0 && type !== "directory") {
      throw new ClusterError("DATA_LOSS", "the layer is refused: its root is not a folder");
    }
    const before = await statOrAbsent(target);
    // An earlier entry of this layer may have hidden the name in lower layers.
    const wasWhiteout = before?.isCharacterDevice() === true && before.rdev === 0;
    if (before !== undefined && !(before.isDirectory() && type === "directory")) {
      await rm(target, { recursive: true, force: true });
      if (before.isDirectory()) this.#forget(path);
    }
    switch (type) {
      case "file":
      case "contiguous-file":
        await writeFileEntry(target, header, content);
        return;
      case "directory":
        if (before === undefined || !before.isDirectory()) await mkdir(target, { mode: 0o755 });
        this.#folders.add(path.join("/"));
        if (wasWhiteout) this.#markOpaque(target);
        await applyMetadata(target, header);
        this.#folderTimes.push([target, timeOf(header)]);
        return;
      case "symlink":
        await symlink(linkTarget(header), target);
        await applyMetadata(target, header);
        return;
      case "link":
        await this.#hardLink(target, linkTarget(header));
        return;
      case "character-device":
      case "block-device":
      case "fifo":
        makeNodeEntry(target, type, header);
        await applyMetadata(target, header);
        return;
      default:
        throw new ClusterError(
          "DATA_LOSS",
          `the layer is refused: entry "${header.name}" is of an unknown type`,
        );
    }
  }

  /** The link's target must be a file of this layer. */
  async #hardLink(target: string, name: string): Promise<void> {
    const source = await this.#resolveParents(parseEntryPath(name));
    const found = await statOrAbsent(this.#hostPath(source));
    if (found === undefined || found.isDirectory()) {
      throw new ClusterError(
        "DATA_LOSS",
        `the layer is refused: it has a hard link to "${name}", which is no file of the layer`,
      );
    }
    await link(this.#hostPath(source), target);
  }

  /** For overlayfs, a character device 0:0 hides the name in lower layers. */
  async #whiteout(path: EntryPath): Promise<void> {
    const target = this.#hostPath(path);
    const before = await statOrAbsent(target);
    if (before?.isDirectory() === true) this.#markOpaque(target);
    else if (before === undefined) makeNode(target, "character-device", 0, 0, 0);
  }

  #markOpaque(folder: string): void {
    if (!setXattr(folder, opaqueXattr, Buffer.from("y"))) {
      throw new ClusterError(
        "FAILED_PRECONDITION",
        `cannot unpack an image to ${folder}: its file system has no trusted extended attributes; use one that does, such as ext4 or XFS`,
      );
    }
  }

  /** Creates the missing parent folders of an entry. */
  async #ensureParents(path: EntryPath): Promise<void> {
    for (let length = 1; length < path.length; length += 1) {
      const parts = path.slice(0, length);
      if (this.#folders.has(parts.join("/"))) continue;
      const hostPath = this.#hostPath(parts);
      const found = await statOrAbsent(hostPath);
      if (found === undefined) await mkdir(hostPath, { mode: 0o755 });
      else if (found.isCharacterDevice() && found.rdev === 0) {
        await rm(hostPath);
        await mkdir(hostPath, { mode: 0o755 });
        this.#markOpaque(hostPath);
      } else this.#mustBeFolder(found, parts);
      this.#folders.add(parts.join("/"));
    }
  }

  /**
   * Follows the symbolic links among the parents of a path as if the layer were the root of the file system. No parent
   * of the result is a link, so the kernel never follows one.
   */
  async #resolveParents(path: EntryPath): Promise<EntryPath> {
    const pending = path.slice(0, -1);
    if (this.#folders.has(pending.join("/"))) return path;
    let resolved: EntryPath = [];
    let links = 0;
    for (let part = pending.shift(); part !== undefined; part = pending.shift()) {
      const next =
        part === ".." ? resolved.slice(0, -1) : parseEntryPath([...resolved, part].join("/"));
      const found = await statOrAbsent(this.#hostPath(next));
      if (found?.isSymbolicLink() !== true) {
        resolved = next;
        continue;
      }
      links += 1;
      if (links > linksMax) {
        throw new ClusterError(
          "DATA_LOSS",
          `the layer is refused: "${path.join("/")}" leads through more than ${linksMax} symbolic links`,
        );
      }
      const target = await readlink(this.#hostPath(next));
      if (target.startsWith("/")) resolved = [];
      pending.unshift(...target.split("/").filter((name) => name !== "" && name !== "."));
    }
    return [...resolved, ...path.slice(-1)];
  }

  #mustBeFolder(found: Stats | undefined, parts: EntryPath): void {
    if (found?.isDirectory() === true) return;
    throw new ClusterError(
      "DATA_LOSS",
      `the layer is refused: it has an entry below "${parts.join("/")}", which is not a folder`,
    );
  }

  /** Forgets a folder that another entry has replaced, and all folders below it. */
  #forget(path: EntryPath): void {
    const name = path.join("/");
    for (const folder of this.#folders) {
      if (folder === name || folder.startsWith(`${name}/`)) this.#folders.delete(folder);
    }
    const hostPath = this.#hostPath(path);
    const others = this.#folderTimes.filter(
      ([folder]) => folder !== hostPath && !folder.startsWith(`${hostPath}/`),
    );
    this.#folderTimes.splice(0, this.#folderTimes.length, ...others);
  }

  #hostPath(path: EntryPath): string {
    return join(this.#root, ...path);
  }
}

async function statOrAbsent(path: string): Promise<Stats | undefined> {
  try {
    return await lstat(path);
  } catch (error) {
    if (errnoCode(error) === "ENOENT" || errnoCode(error) === "ENOTDIR") return undefined;
    throw error;
  }
}
