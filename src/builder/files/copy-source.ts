import {
  chmodSync,
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  futimesSync,
  lchownSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  openSync,
  readlinkSync,
  type Stats,
  symlinkSync,
  unlinkSync,
  writeSync,
} from "node:fs";
import { posix } from "node:path";
import type { Owner } from "../../api/syntax/project-files/archive.ts";
import { must } from "../../base/assert.ts";
import { ClusterError, failedPrecondition } from "../../base/errors.ts";
import { type BytePath, bytePathToText } from "../../base/file-selection/match-source.ts";
import { deviceNumbers } from "../../base/kernel/device-numbers.ts";
import { makeNode, setXattr } from "../../image/layers/linux-files.ts";
import { changeMode } from "./change-mode.ts";
import {
  type HostPath,
  inFolder,
  makeFolders,
  openChild,
  openFolder,
  withHostPath,
} from "./open-folders.ts";
import { resolveBytePath } from "./resolve-path.ts";
import type { Selected } from "./select-sources.ts";
import {
  type Entry,
  openEntry,
  readCopyableXattrs,
  readPieces,
  type Visitor,
  walkSource,
} from "./walk-source.ts";

const { O_CREAT, O_EXCL, O_WRONLY } = constants;

export interface Destination {
  readonly root: string;
  /** An absolute path. A trailing "/" means that it is a folder. */
  readonly path: BytePath;
  /** Undefined keeps the owners of the source. */
  readonly owner: Owner | undefined;
  readonly chmod: string;
}

/** Copies a file, or a folder's content, as BuildKit does. Throws FAILED_PRECONDITION on a file/directory conflict. */
export function copySource(source: Selected, to: Destination, checkCancelled: () => void): void {
  const { path, stats } = resolveBytePath(to.root, to.path);
  const isIntoFolder = source.isFolder || to.path.endsWith("/") || stats?.isDirectory() === true;
  const folder = makeFolders(to.root, isIntoFolder ? to.path : posix.dirname(path), to.owner);
  const copier = new Copier(source, { ...to, path: folder }, checkCancelled);
  try {
    walkSource(
      isIntoFolder ? source : { ...source, name: posix.basename(path) },
      copier,
      checkCancelled,
    );
  } finally {
    copier.close();
  }
}

interface OpenFolder {
  readonly fd: number;
  readonly path: BytePath;
  /** Whether this copy created the folder, so that it cannot contain conflicting entries. */
  readonly isNew: boolean;
}

class Copier implements Visitor {
  readonly verb = "copy";
  readonly #source: Selected;
  readonly #to: Destination;
  readonly #checkCancelled: () => void;
  /** The stack of open folders, from the destination down to the current one. */
  readonly #folders: OpenFolder[];

  constructor(source: Selected, to: Destination, checkCancelled: () => void) {
    this.#source = source;
    this.#to = to;
    this.#checkCancelled = checkCancelled;
    this.#folders = [{ fd: openFolder(to.root, to.path), path: to.path, isNew: false }];
  }

  file(entry: Entry, hardLinkTo: BytePath | undefined): void {
    const { hostPath, existing, path } = this.#destinationOf(entry);
    if (existing?.isDirectory()) throw this.#conflictError(entry, path, "a directory");
    if (existing !== undefined) unlinkSync(hostPath);
    const { stats } = entry;
    if (hardLinkTo !== undefined) {
      withHostPath(this.#to.root, posix.join(this.#to.path, hardLinkTo), (first) =>
        linkSync(first, hostPath),
      );
    } else if (stats.isSymbolicLink()) {
      symlinkSync(readlinkSync(entry.hostPath, "buffer"), hostPath);
      this.#setMetadata(entry, hostPath);
    } else if (stats.isFile() || stats.isSocket()) this.#writeFile(entry, hostPath);
    else {
      makeDevice(hostPath, stats, path);
      this.#setMetadata(entry, hostPath);
    }
  }

  enter(entry: Entry): void {
    // The source's root ("") maps to the destination folder, which is open already.
    if (entry.path === "") return;
    const { hostPath, existing, path } = this.#destinationOf(entry);
    if (existing === undefined) mkdirSync(hostPath, 0o700);
    if (existing === undefined || existing.isDirectory()) {
      this.#folders.push({ fd: openChild(hostPath), path, isNew: existing === undefined });
      return;
    }
    // Unlike BuildKit, follow a symlink to a folder. Otherwise "COPY rootfs/ /" would fail wherever /bin is a symlink.
    const real = resolveBytePath(this.#to.root, path);
    if (!real.stats?.isDirectory()) throw this.#conflictError(entry, path, "not a directory");
    this.#folders.push({ fd: openFolder(this.#to.root, real.path), path: real.path, isNew: false });
  }

  // `isImplied` marks an excluded folder that is copied only because it contains an included entry.
  leave(entry: Entry, isImplied: boolean): void {
    const { fd, isNew } = this.#current();
    const hostPath = inFolder(fd, ".");
    if (entry.path === "") lutimesSync(hostPath, timeOf(entry.stats), timeOf(entry.stats));
    else if (isImplied && !isNew) chmodSync(hostPath, entry.stats.mode & 0o7777);
    else {
      const source = openEntry(entry.hostPath);
      try {
        for (const [name, value] of readCopyableXattrs(source)) setXattr(hostPath, name, value);
      } finally {
        closeSync(source);
      }
      this.#setMetadata(entry, hostPath);
    }
    this.#folders.pop();
    closeSync(fd);
  }

  close(): void {
    for (const { fd } of this.#folders.splice(0)) closeSync(fd);
  }

  // A socket becomes an empty file.
  #writeFile({ hostPath: from, stats }: Entry, hostPath: HostPath): void {
    const fd = openSync(hostPath, O_CREAT | O_EXCL | O_WRONLY, 0o600);
    let source: number | undefined;
    try {
      source = stats.isFile() ? openEntry(from) : undefined;
      if (source !== undefined) {
        readPieces(source, stats.size, (piece) => {
          this.#checkCancelled();
          for (let done = 0; done < piece.length;) done += writeSync(fd, piece, done);
        });
      }
      const { uid, gid } = this.#ownerOf(stats);
      // Chown clears capabilities and the bits setuid and setgid, so it comes first.
      fchownSync(fd, uid, gid);
      for (const [name, value] of source === undefined ? [] : readCopyableXattrs(source))
        setXattr(hostPath, name, value);
      fchmodSync(fd, changeMode(this.#to.chmod, stats.mode, false));
      futimesSync(fd, timeOf(stats), timeOf(stats));
    } finally {
      closeSync(fd);
      if (source !== undefined) closeSync(source);
    }
  }

  #setMetadata({ stats }: Entry, hostPath: HostPath): void {
    const { uid, gid } = this.#ownerOf(stats);
    lchownSync(hostPath, uid, gid);
    if (!stats.isSymbolicLink())
      chmodSync(hostPath, changeMode(this.#to.chmod, stats.mode, stats.isDirectory()));
    lutimesSync(hostPath, timeOf(stats), timeOf(stats));
  }

  #ownerOf(stats: Stats): Owner {
    return this.#to.owner ?? (this.#source.root.isContext ? { uid: 0, gid: 0 } : stats);
  }

  #destinationOf({ name }: Entry): {
    hostPath: HostPath;
    path: BytePath;
    existing: Stats | undefined;
  } {
    const { fd, path, isNew } = this.#current();
    const hostPath = inFolder(fd, name);
    const existing = isNew ? undefined : lstatSync(hostPath, { throwIfNoEntry: false });
    return { hostPath, path: `${path === "/" ? "" : path}/${name}`, existing };
  }

  #current(): OpenFolder {
    return must(this.#folders.at(-1), "the folder of a copy");
  }

  #conflictError(entry: Entry, path: BytePath, what: string): ClusterError {
    const from = bytePathToText(posix.join(this.#source.path, entry.path));
    const message = `cannot copy ${from} to ${bytePathToText(path)}, which is ${what}; remove that first`;
    return failedPrecondition(message);
  }
}

function makeDevice(hostPath: HostPath, stats: Stats, path: BytePath): void {
  const device = stats.isBlockDevice() ? "block-device" : "character-device";
  const { major, minor } = deviceNumbers(stats.rdev);
  try {
    makeNode(hostPath, stats.isFIFO() ? "fifo" : device, 0o600, major, minor);
  } catch (cause) {
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `cannot create the device ${bytePathToText(path)}`,
      {
        cause,
      },
    );
  }
}

// Node treats a negative timestamp as "now", so pass times before 1970 as a Date.
function timeOf(stats: Stats): number | Date {
  return stats.mtimeMs < 0 ? stats.mtime : stats.mtimeMs / 1000;
}
