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
import { type BytePath, textOf } from "../../base/file-selection/match-source.ts";
import { createFile, setMetadata } from "../../image/layers/blocking-files.ts";
import { decompress, peek } from "../../image/layers/decompress.ts";
import { linkTarget, makeNodeEntry, timeOf } from "../../image/layers/entry-files.ts";
import { onDisk } from "../../image/layers/file-names.ts";
import { readTar } from "../../image/layers/read-tar.ts";
import { decodeSparse, type FileContent } from "../../image/layers/sparse-file.ts";
import { blockBytes, isTarHeader, type TarHeader } from "../../image/layers/tar-header.ts";
import type { Destination } from "./copy-source.ts";
import { fileError, makeFolders, openFolder, withHostPath } from "./open-folders.ts";
import { statInRoot } from "./resolve-path.ts";
import type { Selected } from "./select-sources.ts";
import { openEntry } from "./walk-source.ts";

/** As for a layer. */
const entriesMax = 1_000_000;
const bytesMax = 64 * 2 ** 30;
const chunkBytes = 64 * 1024;

/**
 * Unpacks a file if it is a tar archive, which may be compressed, and says whether it is. As with Docker, the
 * destination counts as the root for the archive's paths and links. Throws INVALID_ARGUMENT if it is damaged.
 */
export async function unpackArchive(
  source: Selected,
  to: Destination,
  check: () => void,
): Promise<boolean> {
  if (!statInRoot(source.root.folder, source.path)?.isFile()) return false;
  const fd = withHostPath(source.root.folder, source.path, openEntry);
  let isOpen = true;
  // The decompressor reads ahead, and may still ask when the file is closed.
  async function* chunks(): AsyncGenerator<Buffer, void, void> {
    while (isOpen) {
      const chunk = Buffer.allocUnsafe(chunkBytes);
      const length = readSync(fd, chunk);
      if (length === 0) return;
      yield chunk.subarray(0, length);
    }
  }
  const plain = decompress(chunks());
  let isArchive = false;
  try {
    const { head, whole } = await peek(plain, blockBytes);
    isArchive = isTarHeader(head);
    if (isArchive) await unpackEntries(checked(whole, check), to, check);
    return isArchive;
  } catch (error) {
    if (!isArchive && isClusterError(error, "DATA_LOSS")) return false;
    const { code, message } = fileError("it cannot be read", error);
    const reason = message.replace("the layer is refused: ", "");
    const text = `cannot unpack ${textOf(source.name)}: ${reason}`;
    throw new ClusterError(code === "DATA_LOSS" ? "INVALID_ARGUMENT" : code, text, {
      cause: error,
    });
  } finally {
    isOpen = false;
    closeSync(fd);
    await plain.return();
  }
}

async function* checked(
  source: AsyncIterable<Uint8Array>,
  check: () => void,
): AsyncIterable<Uint8Array> {
  for await (const chunk of source) {
    check();
    yield chunk;
  }
}

async function unpackEntries(
  archive: AsyncIterable<Uint8Array>,
  to: Destination,
  check: () => void,
): Promise<void> {
  const fd = openFolder(to.root, makeFolders(to.root, to.path, to.owner));
  const writer = new ArchiveWriter(`/proc/self/fd/${fd}`);
  let [entries, bytes] = [0, 0];
  try {
    for await (const packed of readTar(archive)) {
      check();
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

const bytePathOf = (name: string): BytePath => onDisk(name).toString("latin1");

class ArchiveWriter {
  readonly #root: string;
  /** They are set at the end, because each new entry changes them. */
  readonly #folderTimes = new Map<BytePath, Date>();
  /** The folder of the last entry, which most often is that of the next one. */
  #parent: { readonly path: string; readonly real: BytePath; readonly fd: number } | undefined;

  constructor(root: string) {
    this.#root = root;
  }

  async write(header: TarHeader, content: FileContent): Promise<void> {
    const path = posix.resolve("/", header.name);
    if (path === "/") return;
    const parent = this.#enter(posix.dirname(path));
    const at = onDisk(`/proc/self/fd/${parent.fd}/${posix.basename(path)}`);
    // Old programs mark a folder only by a slash.
    const type = header.type === "file" && header.name.endsWith("/") ? "directory" : header.type;
    if (type === "link" && posix.resolve("/", header.linkname) === path) return;
    const before = lstatSync(at, { throwIfNoEntry: false });
    const isMerged = type === "directory" && before?.isDirectory() === true;
    if (before !== undefined && !isMerged) rmSync(at, { recursive: true });
    switch (type) {
      case "file":
        return await createFile(at, header, content, false);
      case "link":
        return withHostPath(
          this.#root,
          bytePathOf(posix.resolve("/", linkTarget(header))),
          (first) => linkSync(first, at),
        );
      case "directory":
        if (!isMerged) mkdirSync(at, 0o700);
        this.#folderTimes.set(
          posix.join(parent.real, bytePathOf(posix.basename(path))),
          timeOf(header),
        );
        break;
      case "symlink":
        symlinkSync(onDisk(linkTarget(header)), at);
        break;
      case "character-device":
      case "block-device":
      case "fifo":
        makeNodeEntry(at, type, header);
        break;
      default:
        throw invalidArgument(`entry "${header.name}" is of an unknown type`);
    }
    setMetadata(at, { ...header, type });
  }

  finish(): void {
    for (const [path, time] of this.#folderTimes) {
      if (!statInRoot(this.#root, path)?.isDirectory()) continue;
      withHostPath(this.#root, path, (at) => lutimesSync(at, time, time));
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
