import {
  closeSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { posix } from "node:path";
import { ClusterError, invalidArgument, isClusterError } from "../../base/errors.ts";
import { type BytePath, bytePathToText } from "../../base/file-selection/match-source.ts";
import { encodePath } from "../../base/tar/file-names.ts";
import { readTar } from "../../base/tar/read-tar.ts";
import { blockBytes, isTarHeader, type TarHeader } from "../../base/tar/tar-header.ts";
import { createFile, setMetadata } from "../../image/layers/blocking-files.ts";
import { decompress, peek } from "../../image/layers/decompress.ts";
import { linkTarget, makeNodeEntry, timeOf } from "../../image/layers/entry-files.ts";
import { decodeSparse, type FileContent } from "../../image/layers/sparse-file.ts";
import type { Destination } from "./copy-source.ts";
import { fileError, makeFolders, openFolder, withHostPath } from "./open-folders.ts";
import { statInRoot } from "./resolve-path.ts";
import type { Selected } from "./select-sources.ts";
import { openEntry } from "./walk-source.ts";

/** The same limits as for an image layer. */
const entriesMax = 1_000_000;
const bytesMax = 64 * 2 ** 30;
const chunkBytes = 64 * 1024;

/**
 * Unpacks a file if it is a tar archive, optionally compressed, and returns whether it was. As in Docker, the archive's
 * paths and links are confined to the destination. Throws INVALID_ARGUMENT for a corrupt archive.
 */
export async function unpackArchive(
  source: Selected,
  to: Destination,
  checkCancelled: () => void,
): Promise<boolean> {
  if (!statInRoot(source.root.folder, source.path)?.isFile()) return false;
  const fd = withHostPath(source.root.folder, source.path, openEntry);
  let isOpen = true;
  // The decompressor reads ahead, and may request another chunk after the file is closed.
  async function* chunks(): AsyncGenerator<Buffer, void, void> {
    while (isOpen) {
      const chunk = Buffer.allocUnsafe(chunkBytes);
      const length = readSync(fd, chunk);
      if (length === 0) return;
      yield chunk.subarray(0, length);
    }
  }
  const decompressed = decompress(chunks());
  let isArchive = false;
  try {
    const { head, whole } = await peek(decompressed, blockBytes);
    isArchive = isTarHeader(head);
    if (isArchive) await unpackEntries(cancellable(whole, checkCancelled), to, checkCancelled);
    return isArchive;
  } catch (error) {
    // A file that only looks compressed is copied as it is.
    if (!isArchive && isClusterError(error, "DATA_LOSS")) return false;
    const { code, message } = fileError("it cannot be read", error);
    const reason = message.replace("the layer is refused: ", "");
    const text = `cannot unpack ${bytePathToText(source.name)}: ${reason}`;
    throw new ClusterError(code === "DATA_LOSS" ? "INVALID_ARGUMENT" : code, text, {
      cause: error,
    });
  } finally {
    isOpen = false;
    closeSync(fd);
    await decompressed.return();
  }
}

async function* cancellable(
  source: AsyncIterable<Uint8Array>,
  checkCancelled: () => void,
): AsyncIterable<Uint8Array> {
  for await (const chunk of source) {
    checkCancelled();
    yield chunk;
  }
}

async function unpackEntries(
  archive: AsyncIterable<Uint8Array>,
  to: Destination,
  checkCancelled: () => void,
): Promise<void> {
  const fd = openFolder(to.root, makeFolders(to.root, to.path, to.owner));
  const writer = new ArchiveWriter(`/proc/self/fd/${fd}`);
  let [entries, bytes] = [0, 0];
  try {
    for await (const packed of readTar(archive)) {
      checkCancelled();
      const { header, content } = decodeSparse(packed) ?? packed;
      [entries, bytes] = [entries + 1, bytes + header.size];
      if (entries > entriesMax || bytes > bytesMax) {
        throw new ClusterError(
          "RESOURCE_EXHAUSTED",
          `it has more than ${entriesMax} files or ${bytesMax} bytes`,
        );
      }
      await writer.write({ ...header, ...to.owner }, content).catch((error: unknown) => {
        throw fileError(header.name, error);
      });
    }
    writer.finish();
  } finally {
    writer.close();
    closeSync(fd);
  }
}

const bytePathOf = (name: string): BytePath => encodePath(name).toString("latin1");

class ArchiveWriter {
  readonly #root: string;
  /** Folder mtimes are applied at the end, because adding an entry changes them. */
  readonly #folderTimes = new Map<BytePath, Date>();
  /** Caches the last entry's parent folder, which the next entry usually shares. */
  #parent: { readonly path: string; readonly real: BytePath; readonly fd: number } | undefined;

  constructor(root: string) {
    this.#root = root;
  }

  async write(header: TarHeader, content: FileContent): Promise<void> {
    const path = posix.resolve("/", header.name);
    if (path === "/") return;
    const parent = this.#enter(posix.dirname(path));
    const hostPath = encodePath(`/proc/self/fd/${parent.fd}/${posix.basename(path)}`);
    // Old programs mark a folder only by a slash.
    const type = header.type === "file" && header.name.endsWith("/") ? "directory" : header.type;
    // Skip a hard link to itself, whose target would be deleted below.
    if (type === "link" && posix.resolve("/", header.linkname) === path) return;
    const before = lstatSync(hostPath, { throwIfNoEntry: false });
    const isMerged = type === "directory" && before?.isDirectory() === true;
    if (before !== undefined && !isMerged) rmSync(hostPath, { recursive: true });
    switch (type) {
      case "file":
        return await createFile(hostPath, header, content, "never");
      case "link":
        return withHostPath(
          this.#root,
          bytePathOf(posix.resolve("/", linkTarget(header))),
          (first) => linkSync(first, hostPath),
        );
      case "directory":
        if (!isMerged) mkdirSync(hostPath, 0o700);
        this.#folderTimes.set(
          posix.join(parent.real, bytePathOf(posix.basename(path))),
          timeOf(header),
        );
        break;
      case "symlink":
        symlinkSync(encodePath(linkTarget(header)), hostPath);
        break;
      case "character-device":
      case "block-device":
      case "fifo":
        makeNodeEntry(hostPath, type, header);
        break;
      default:
        throw invalidArgument(`entry "${header.name}" is of an unknown type`);
    }
    setMetadata(hostPath, { ...header, type });
  }

  finish(): void {
    for (const [path, time] of this.#folderTimes) {
      if (!statInRoot(this.#root, path)?.isDirectory()) continue;
      withHostPath(this.#root, path, (hostPath) => lutimesSync(hostPath, time, time));
    }
  }

  close(): void {
    if (this.#parent !== undefined) closeSync(this.#parent.fd);
    this.#parent = undefined;
  }

  #enter(path: string): { readonly real: BytePath; readonly fd: number } {
    if (this.#parent?.path === path) return this.#parent;
    this.close();
    const real = makeFolders(this.#root, bytePathOf(path), undefined);
    this.#parent = { path, real, fd: openFolder(this.#root, real) };
    return this.#parent;
  }
}
