import {
  closeSync,
  constants,
  lstatSync,
  openSync,
  readdirSync,
  readSync,
  type Stats,
} from "node:fs";
import { posix } from "node:path";
import { ClusterError } from "../../base/errors.ts";
import { type BytePath, textOf } from "../../base/file-selection/match-source.ts";
import { readXattrs } from "../../image/layers/linux-files.ts";
import { fileError, type HostPath, inFolder, openChild, withHostPath } from "./open-folders.ts";
import type { Selected } from "./select-sources.ts";

/** A layer cannot hold deeper folders either. */
const depthMax = 255;
const chunk = Buffer.allocUnsafeSlow(2 ** 20);

export interface Entry {
  readonly name: BytePath;
  /** Relative to what was selected, which itself has "". */
  readonly path: BytePath;
  /** Valid only during the visit. */
  readonly at: HostPath;
  readonly stats: Stats;
}

export interface Visitor {
  /** What the visitor does, for errors: "read" or "copy". */
  readonly verb: string;
  /** For all but folders. `sameAs` is the path of an earlier hard link to the same file. */
  file(entry: Entry, sameAs: BytePath | undefined): void;
  /** `isImplied` marks a folder that is visited only because something in it is. */
  enter(entry: Entry, isImplied: boolean): void;
  leave(entry: Entry, isImplied: boolean): void;
}

/** Visits what was selected, in the order of the names. Follows no links. `check` throws when the work is to stop. */
export function walkSource(selected: Selected, visitor: Visitor, check: () => void): void {
  const { root, path: top, filter } = selected;
  const links = new Map<string, BytePath>();
  /** The folders above the current entry that nothing has been kept in yet. */
  const pending: Entry[] = [];

  const earlierLink = ({ at, path, stats }: Entry): BytePath | undefined => {
    if (!stats.isFile() || stats.nlink < 2) return undefined;
    // Overlayfs uses the highest bits of inode numbers.
    const { dev, ino } = lstatSync(at, { bigint: true });
    const earlier = links.get(`${dev}:${ino}`);
    if (earlier === undefined) links.set(`${dev}:${ino}`, path);
    return earlier;
  };
  const visitFolder = (entry: Entry, isKept: boolean, depth: number): void => {
    if (depth >= depthMax) {
      const message = `${textOf(top)} has folders that are more than ${depthMax} levels deep`;
      throw new ClusterError("RESOURCE_EXHAUSTED", message);
    }
    if (isKept) visitor.enter(entry, false);
    else pending.push(entry);
    const fd = openChild(entry.at);
    try {
      for (const name of readdirSync(inFolder(fd, "."), "latin1").sort()) {
        visit(name, depth === 0 ? name : `${entry.path}/${name}`, inFolder(fd, name), depth + 1);
      }
    } finally {
      closeSync(fd);
    }
    if (pending.pop() === undefined) visitor.leave(entry, !isKept);
  };
  const visit = (name: BytePath, path: BytePath, at: HostPath, depth: number): void => {
    check();
    try {
      const isKept = depth === 0 || (filter?.keeps(textOf(path)) ?? true);
      if (!isKept && !filter?.mayKeepBelow(textOf(path))) return;
      const entry = { name, path, at, stats: lstatSync(at) };
      if (isKept) for (const folder of pending.splice(0)) visitor.enter(folder, true);
      if (entry.stats.isDirectory()) visitFolder(entry, isKept, depth);
      else if (isKept) visitor.file(entry, earlierLink(entry));
    } catch (error) {
      throw fileError(`cannot ${visitor.verb} ${textOf(posix.join(top, path))}`, error);
    }
  };
  withHostPath(root.folder, top, (at) => visit(selected.name, "", at, 0));
}

/** Opens a regular file or a folder for reading. The caller must close it. */
export function openEntry(at: HostPath): number {
  return openSync(at, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
}

/** Reads `size` bytes of a file. Each piece is valid only during its call. */
export function readPieces(fd: number, size: number, use: (piece: Buffer) => void): void {
  for (let position = 0; position < size; ) {
    const length = readSync(fd, chunk, 0, Math.min(chunk.length, size - position), position);
    if (length === 0) return;
    use(chunk.subarray(0, length));
    position += length;
  }
}

/** The extended attributes that a copy keeps. The others belong to overlayfs and to the host's security modules. */
export function keptXattrs(fd: number): [string, Buffer][] {
  return [...readXattrs(fd)].filter(
    ([name]) => name === "security.capability" || !/^(trusted|security)\./.test(name),
  );
}
