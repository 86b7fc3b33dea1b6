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
import { type BytePath, bytePathToText } from "../../base/file-selection/match-source.ts";
import { readXattrs } from "../../image/layers/linux-files.ts";
import { fileError, type HostPath, inFolder, openChild, withHostPath } from "./open-folders.ts";
import type { Selected } from "./select-sources.ts";

/** The same depth limit as for an image layer. */
const depthMax = 255;
const chunk = Buffer.allocUnsafeSlow(2 ** 20);

export interface Entry {
  readonly name: BytePath;
  /** Relative to the selected file or folder, whose own path is "". */
  readonly path: BytePath;
  /** A path through the parent's file descriptor, valid only during the visit. */
  readonly hostPath: HostPath;
  readonly stats: Stats;
}

export interface Visitor {
  /** What the visitor does, for errors: "read" or "copy". */
  readonly verb: string;
  /** Called for everything except folders. `hardLinkTo` is the path of an earlier hard link to the same file. */
  file(entry: Entry, hardLinkTo: BytePath | undefined): void;
  /** `isImplied` marks an excluded folder that is visited only because it contains an included entry. */
  enter(entry: Entry, isImplied: boolean): void;
  leave(entry: Entry, isImplied: boolean): void;
}

/** Walks the selection in name order, without following symlinks. `checkCancelled` throws to abort the walk. */
export function walkSource(selected: Selected, visitor: Visitor, checkCancelled: () => void): void {
  const { root, path: selectedPath, filter } = selected;
  const links = new Map<string, BytePath>();
  /** Excluded ancestor folders. They are entered only once an included entry is found in them. */
  const pending: Entry[] = [];

  const earlierLink = ({ hostPath, path, stats }: Entry): BytePath | undefined => {
    if (!stats.isFile() || stats.nlink < 2) return undefined;
    // Use bigint, because overlayfs sets the highest bits of inode numbers.
    const { dev, ino } = lstatSync(hostPath, { bigint: true });
    const earlier = links.get(`${dev}:${ino}`);
    if (earlier === undefined) links.set(`${dev}:${ino}`, path);
    return earlier;
  };
  const visitFolder = (entry: Entry, isIncluded: boolean, depth: number): void => {
    if (depth >= depthMax) {
      const message = `${bytePathToText(selectedPath)} has folders that are more than ${depthMax} levels deep`;
      throw new ClusterError("RESOURCE_EXHAUSTED", message);
    }
    if (isIncluded) visitor.enter(entry, false);
    else pending.push(entry);
    const fd = openChild(entry.hostPath);
    try {
      for (const name of readdirSync(inFolder(fd, "."), "latin1").sort()) {
        visit(name, depth === 0 ? name : `${entry.path}/${name}`, inFolder(fd, name), depth + 1);
      }
    } finally {
      closeSync(fd);
    }
    // An included entry empties `pending`, so a folder that is still in it was never entered.
    const wasEntered = pending.pop() === undefined;
    if (wasEntered) visitor.leave(entry, !isIncluded);
  };
  const visit = (name: BytePath, path: BytePath, hostPath: HostPath, depth: number): void => {
    checkCancelled();
    try {
      const isIncluded = depth === 0 || (filter?.keeps(bytePathToText(path)) ?? true);
      if (!isIncluded && !filter?.mayKeepBelow(bytePathToText(path))) return;
      const entry = { name, path, hostPath, stats: lstatSync(hostPath) };
      if (isIncluded) for (const folder of pending.splice(0)) visitor.enter(folder, true);
      if (entry.stats.isDirectory()) visitFolder(entry, isIncluded, depth);
      else if (isIncluded) visitor.file(entry, earlierLink(entry));
    } catch (error) {
      throw fileError(
        `cannot ${visitor.verb} ${bytePathToText(posix.join(selectedPath, path))}`,
        error,
      );
    }
  };
  withHostPath(root.folder, selectedPath, (hostPath) => visit(selected.name, "", hostPath, 0));
}

/** Opens a regular file or a folder for reading. The caller must close it. */
export function openEntry(hostPath: HostPath): number {
  return openSync(hostPath, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
}

/** Reads `size` bytes of a file in chunks. The buffer is reused, so each chunk is valid only during the callback. */
export function readPieces(fd: number, size: number, use: (piece: Buffer) => void): void {
  for (let position = 0; position < size;) {
    const length = readSync(fd, chunk, 0, Math.min(chunk.length, size - position), position);
    if (length === 0) return;
    use(chunk.subarray(0, length));
    position += length;
  }
}

/** The extended attributes that a copy keeps. The others belong to overlayfs and to the host's security modules. */
export function readCopyableXattrs(fd: number): [string, Buffer][] {
  return [...readXattrs(fd)].filter(
    ([name]) => name === "security.capability" || !/^(trusted|security)\./.test(name),
  );
}
