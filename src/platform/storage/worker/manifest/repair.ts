import {
  constants,
  lchownSync,
  linkSync,
  lstatSync,
  readlinkSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { setFileTimes } from "../../../../base/kernel/file-times.ts";
import { closeOpened, openInRoot, openPathOnly } from "../../../../base/kernel/open-in-root.ts";
import { getXattr, listXattrs, removeXattr, trySetXattr } from "../../../../base/kernel/xattrs.ts";
import { digestOf, isPortable, isUtf8Name } from "./attributes.ts";
import { type Entry, splitLine, valuesOf } from "./entry.ts";
import { linesOf } from "./lines.ts";

// restic stores metadata as JSON, which turns each byte that is not UTF-8 into U+FFFD. That affects the names of
// attributes, and in restic 0.14 the targets of symbolic links, whose attributes that version also omits. No version
// links named pipes. The manifest has what is missing.

/** The links between further pipes are not repaired. */
const pipesMax = 10_000;

/**
 * Gives the files that restic has restored into `folder` the metadata of the manifest that restic cannot keep. What
 * fails is left as it is, for the comparison to report.
 */
export async function repairFromManifest(
  folder: string,
  manifest: AsyncIterable<Buffer>,
): Promise<void> {
  const firstPipeNames = new Map<string, string>();
  for await (const line of linesOf(manifest)) {
    const [json, inode] = splitLine(line);
    const entry = JSON.parse(json) as Entry;
    const [path, mode, , , target, attributes] = entry;
    const isLinkedPipe = (mode & constants.S_IFMT) === constants.S_IFIFO && inode !== "";
    const firstName = isLinkedPipe ? firstPipeNames.get(inode) : undefined;
    if (isLinkedPipe && !firstName && firstPipeNames.size < pipesMax)
      firstPipeNames.set(inode, path);
    if (firstName) {
      const link = (from: Buffer) =>
        attempt(folder, path, (to, parent) => replace(to, parent, () => linkSync(from, to)));
      attempt(folder, firstName, link);
    }
    if (typeof target === "string" && !isUtf8Name(target))
      attempt(folder, path, (location, parent) => repairTarget(location, parent, entry));
    if (attributes.some(([name]) => typeof target === "string" || !isUtf8Name(name)))
      attempt(folder, path, (location) => repairAttributes(location, entry, valuesOf(line)));
  }
}

// No symbolic link, and no path in a forged manifest, can lead outside the folder.
function attempt(
  folder: string,
  path: string,
  repair: (location: Buffer, parent: string) => void,
): void {
  const slash = path.lastIndexOf("/");
  const name = path.slice(slash + 1) || ".";
  let fd: number | undefined;
  try {
    const parentPath = Buffer.from(`./${path.slice(0, slash + 1)}`, "latin1");
    fd = openInRoot(folder, parentPath, openPathOnly | constants.O_DIRECTORY);
    if (fd === undefined || name === "..") return;
    repair(Buffer.from(`/proc/self/fd/${fd}/${name}`, "latin1"), `/proc/self/fd/${fd}/.`);
  } catch {
    // The comparison names the file.
  } finally {
    if (fd !== undefined) closeOpened(fd);
  }
}

// The link is missing if its target has become too long.
function repairTarget(location: Buffer, parent: string, [, , uid, gid, target]: Entry): void {
  const restored = lstatSync(location, { throwIfNoEntry: false });
  if (restored && readlinkSync(location, "latin1") === target) return;
  replace(location, parent, () => {
    symlinkSync(Buffer.from(String(target), "latin1"), location);
    lchownSync(location, uid, gid);
  });
}

// Keeps the times of the file and of its folder.
function replace(location: Buffer, parent: string, create: () => void): void {
  const parentTimes = lstatSync(parent, { bigint: true });
  const times = lstatSync(location, { bigint: true, throwIfNoEntry: false }) ?? parentTimes;
  try {
    rmSync(location, { force: true });
    create();
    setFileTimes(location, times);
  } finally {
    setFileTimes(parent, parentTimes);
  }
}

// If the manifest has no value, the digest finds it under the name that restic has garbled.
function repairAttributes(location: Buffer, entry: Entry, values: Map<string, Buffer>): void {
  const wanted = new Map(entry[5]);
  const present = listXattrs(location).filter(isPortable);
  const strays = new Map<string, Buffer>();
  for (const name of present.filter((it) => !wanted.has(it))) {
    const value = getXattr(location, name);
    strays.set(digestOf(value), value);
    removeXattr(location, name);
  }
  for (const [name, digest] of wanted) {
    const value = values.get(name) ?? (present.includes(name) ? undefined : strays.get(digest));
    if (value) trySetXattr(location, name, value);
  }
}
