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
import { type BytePath, textOf } from "../../base/file-selection/match-source.ts";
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
  keptXattrs,
  openEntry,
  readPieces,
  type Visitor,
  walkSource,
} from "./walk-source.ts";

const { O_CREAT, O_EXCL, O_WRONLY } = constants;

export interface Destination {
  readonly root: string;
  /** Absolute. With "/" at its end, it is a folder. */
  readonly path: BytePath;
  /** Undefined keeps the owners of the source. */
  readonly owner: Owner | undefined;
  readonly chmod: string;
}

/** Copies a file, or the content of a folder, as BuildKit does. Throws FAILED_PRECONDITION if something is in the way. */
export function copySource(source: Selected, to: Destination, check: () => void): void {
  const { path, stats } = resolveBytePath(to.root, to.path);
  const isIntoFolder = source.isFolder || to.path.endsWith("/") || stats?.isDirectory() === true;
  const folder = makeFolders(to.root, isIntoFolder ? to.path : posix.dirname(path), to.owner);
  const copier = new Copier(source, { ...to, path: folder }, check);
  try {
    walkSource(isIntoFolder ? source : { ...source, name: posix.basename(path) }, copier, check);
  } finally {
    copier.close();
  }
}

interface OpenFolder {
  readonly fd: number;
  readonly path: BytePath;
  /** Whether this copy has made it. Then nothing is in the way there. */
  readonly isNew: boolean;
}

class Copier implements Visitor {
  readonly verb = "copy";
  readonly #source: Selected;
  readonly #to: Destination;
  readonly #check: () => void;
  /** From the destination down to the folder that is being filled. */
  readonly #folders: OpenFolder[];

  constructor(source: Selected, to: Destination, check: () => void) {
    this.#source = source;
    this.#to = to;
    this.#check = check;
    this.#folders = [{ fd: openFolder(to.root, to.path), path: to.path, isNew: false }];
  }

  file(entry: Entry, sameAs: BytePath | undefined): void {
    const { at, before, path } = this.#place(entry);
    if (before?.isDirectory()) throw this.#inTheWay(entry, path, "a directory");
    if (before !== undefined) unlinkSync(at);
    const { stats } = entry;
    if (sameAs !== undefined) {
      withHostPath(this.#to.root, posix.join(this.#to.path, sameAs), (first) =>
        linkSync(first, at),
      );
    } else if (stats.isSymbolicLink()) {
      symlinkSync(readlinkSync(entry.at, "buffer"), at);
      this.#setMetadata(entry, at);
    } else if (stats.isFile() || stats.isSocket()) this.#writeFile(entry, at);
    else {
      makeDevice(at, stats, path);
      this.#setMetadata(entry, at);
    }
  }

  enter(entry: Entry): void {
    if (entry.path === "") return;
    const { at, before, path } = this.#place(entry);
    if (before === undefined) mkdirSync(at, 0o700);
    if (before === undefined || before.isDirectory()) {
      this.#folders.push({ fd: openChild(at), path, isNew: before === undefined });
      return;
    }
    // BuildKit refuses a link to a folder too, which would forbid "COPY rootfs/ /" wherever /bin is one.
    const real = resolveBytePath(this.#to.root, path);
    if (!real.stats?.isDirectory()) throw this.#inTheWay(entry, path, "not a directory");
    this.#folders.push({ fd: openFolder(this.#to.root, real.path), path: real.path, isNew: false });
  }

  leave(entry: Entry, isImplied: boolean): void {
    const { fd, isNew } = this.#current();
    const at = inFolder(fd, ".");
    if (entry.path === "") lutimesSync(at, timeOf(entry.stats), timeOf(entry.stats));
    else if (isImplied && !isNew) chmodSync(at, entry.stats.mode & 0o7777);
    else {
      const source = openEntry(entry.at);
      try {
        for (const [name, value] of keptXattrs(source)) setXattr(at, name, value);
      } finally {
        closeSync(source);
      }
      this.#setMetadata(entry, at);
    }
    this.#folders.pop();
    closeSync(fd);
  }

  close(): void {
    for (const { fd } of this.#folders.splice(0)) closeSync(fd);
  }

  // A socket becomes an empty file.
  #writeFile({ at: from, stats }: Entry, at: HostPath): void {
    const fd = openSync(at, O_CREAT | O_EXCL | O_WRONLY, 0o600);
    let source: number | undefined;
    try {
      source = stats.isFile() ? openEntry(from) : undefined;
      if (source !== undefined) {
        readPieces(source, stats.size, (piece) => {
          this.#check();
          for (let done = 0; done < piece.length; ) done += writeSync(fd, piece, done);
        });
      }
      const { uid, gid } = this.#ownerOf(stats);
      // Chown clears capabilities and the bits setuid and setgid, so it comes first.
      fchownSync(fd, uid, gid);
      for (const [name, value] of source === undefined ? [] : keptXattrs(source))
        setXattr(at, name, value);
      fchmodSync(fd, changeMode(this.#to.chmod, stats.mode, false));
      futimesSync(fd, timeOf(stats), timeOf(stats));
    } finally {
      closeSync(fd);
      if (source !== undefined) closeSync(source);
    }
  }

  #setMetadata({ stats }: Entry, at: HostPath): void {
    const { uid, gid } = this.#ownerOf(stats);
    lchownSync(at, uid, gid);
    if (!stats.isSymbolicLink())
      chmodSync(at, changeMode(this.#to.chmod, stats.mode, stats.isDirectory()));
    lutimesSync(at, timeOf(stats), timeOf(stats));
  }

  #ownerOf(stats: Stats): Owner {
    return this.#to.owner ?? (this.#source.root.isContext ? { uid: 0, gid: 0 } : stats);
  }

  #place({ name }: Entry): { at: HostPath; path: BytePath; before: Stats | undefined } {
    const { fd, path, isNew } = this.#current();
    const at = inFolder(fd, name);
    const before = isNew ? undefined : lstatSync(at, { throwIfNoEntry: false });
    return { at, path: `${path === "/" ? "" : path}/${name}`, before };
  }

  #current(): OpenFolder {
    return must(this.#folders.at(-1), "the folder of a copy");
  }

  #inTheWay(entry: Entry, path: BytePath, what: string): ClusterError {
    const from = textOf(posix.join(this.#source.path, entry.path));
    const message = `cannot copy ${from} to ${textOf(path)}, which is ${what}; remove that first`;
    return failedPrecondition(message);
  }
}

function makeDevice(at: HostPath, stats: Stats, path: BytePath): void {
  const device = stats.isBlockDevice() ? "block-device" : "character-device";
  const { major, minor } = deviceNumbers(stats.rdev);
  try {
    makeNode(at, stats.isFIFO() ? "fifo" : device, 0o600, major, minor);
  } catch (cause) {
    throw new ClusterError("FAILED_PRECONDITION", `cannot create the device ${textOf(path)}`, {
      cause,
    });
  }
}

// Node takes a negative number for the present time.
function timeOf(stats: Stats): number | Date {
  return stats.mtimeMs < 0 ? stats.mtime : stats.mtimeMs / 1000;
}
