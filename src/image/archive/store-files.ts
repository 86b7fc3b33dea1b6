import { posix } from "node:path";
import type { Readable } from "node:stream";
import {
  ClusterError,
  invalidArgument,
  isClusterError,
  isDiskFailure,
  isShortage,
} from "../../base/errors.ts";
import { readTar, type TarEntry } from "../../base/tar/read-tar.ts";
import { blockBytes, isTarHeader } from "../../base/tar/tar-header.ts";
import type { ContentStore } from "../content-store.ts";
import type { LayerStore } from "../layer-store.ts";
import { decompress, peek } from "../layers/decompress.ts";

const entriesMax = 20_000;
/** PATH_MAX. A tar file itself allows names of 4 MiB. */
const nameLengthMax = 4_096;

export interface Archive {
  /** Maps the path of each file to its digest. */
  readonly files: ReadonlyMap<string, string>;
  /** Maps the path of each symbolic or hard link to the path that it points to. */
  readonly links: ReadonlyMap<string, string>;
  /** Maps the path of each nested tar file that was rejected as a layer to the error. These files are not stored. */
  readonly refused: ReadonlyMap<string, Error>;
}

export interface ArchiveStores {
  readonly content: ContentStore;
  readonly layers: LayerStore;
}

/** Stores each file of an archive as a blob. File names from the archive are never used as host paths. */
export async function storeFiles(source: Readable, stores: ArchiveStores): Promise<Archive> {
  const files = new Map<string, string>();
  const links = new Map<string, string>();
  const refused = new Map<string, Error>();
  try {
    for await (const entry of readTar(decompress(source))) {
      const { name, type, linkname } = entry.header;
      if (name.length > nameLengthMax || linkname.length > nameLengthMax) {
        throw invalidArgument(`the archive has a path of more than ${nameLengthMax} characters`);
      }
      const path = posix.normalize(name).replace(/^\.?\//, "");
      if (files.size + links.size + refused.size > entriesMax) {
        throw new ClusterError(
          "RESOURCE_EXHAUSTED",
          `the archive has more than ${entriesMax} files: save fewer images in one archive`,
        );
      }
      if (type === "file") {
        const stored = await storeFile(entry, stores);
        if (typeof stored === "string") files.set(path, stored);
        else refused.set(path, stored);
      } else if (type === "symlink") links.set(path, posix.join(posix.dirname(path), linkname));
      else if (type === "link") links.set(path, posix.normalize(linkname));
    }
    return { files, links, refused };
  } catch (error) {
    source.destroy();
    // A system error, such as a full disk, does not mean that the archive is damaged.
    const isSystemError = error instanceof Error && "syscall" in error;
    if (isClusterError(error) || isSystemError) throw error;
    throw new ClusterError("INVALID_ARGUMENT", "the archive is damaged or not a tar file", {
      cause: error,
    });
  }
}

// The manifest may come last in the archive, so layers are recognized by their tar header and unpacked while streaming.
// A file with the same size as a stored layer is probably a duplicate, so it takes the cheaper path of only being
// written and hashed. Resolves with the digest, or with the rejection error, which matters only if an image needs the
// file.
async function storeFile(
  entry: TarEntry,
  { content, layers }: ArchiveStores,
): Promise<string | Error> {
  const { head, whole } = await peek(entry.content, blockBytes);
  // The sizes of the uncompressed layers in the store.
  const storedSizes = content.outlined.values();
  const isNewLayer = isTarHeader(head) && ![...storedSizes].includes(entry.header.size);
  if (!isNewLayer) return (await content.write(whole, {})).digest;
  let hasSourceFailed = false;
  async function* trackSourceFailure(): AsyncIterable<Uint8Array> {
    try {
      yield* whole;
    } catch (error) {
      hasSourceFailed = true;
      throw error;
    }
  }
  try {
    return (await layers.add(trackSourceFailure())).digest;
  } catch (error) {
    const isIoFailure = hasSourceFailed || isShortage(error) || isDiskFailure(error);
    if (isIoFailure || !(error instanceof Error)) throw error;
    return error;
  }
}
