import { lstatSync, readlinkSync } from "node:fs";
import { serveCalls } from "../../../../base/async/call-thread.ts";
import { getXattr, listXattrs, removeXattr } from "../../../../base/kernel/xattrs.ts";
import { byText } from "../../../../base/lists.ts";
import type { RestoreLimit } from "../../../../gen/skep/RestoreLimit.ts";
import { digestOf, type FileSystem, isPortable, isUtf8Name, xfsAclAliases } from "./attributes.ts";
import { formatLine, valuesBytesMax } from "./entry.ts";
import { limitsOf } from "./restore-limits.ts";
import { type WalkedFile, walkFolder } from "./walk-folder.ts";

// The entry point of the thread that walks one folder. Other modules may import only types from it.

/** A call returns after this many files or characters, so that the walk can be cancelled and its output is bounded. */
const batchFilesMax = 1_000;
const batchLengthMax = 256 * 1024;

let walk: Generator<WalkedFile> | undefined;
/** The first limit of each file system that the walk has found. */
const limits = new Map<string, RestoreLimit>();

// The first three methods continue the walk of the folder, and return undefined after its end.
const methods = {
  describe: (folder: string) => nextBatch(folder, describe),
  describeForBackup: ({ folder, source }: { folder: string; source: FileSystem }) =>
    nextBatch(folder, (file) => describe(file, source)),
  removeAclAliases: (folder: string) => nextBatch(folder, removeAclAliases),
  limits: (_: undefined) => [...limits.values()],
  close: (_: undefined) => void walk?.return(undefined),
};

export type ManifestThreadMethods = typeof methods;

serveCalls(methods);

function nextBatch(folder: string, visit: (file: WalkedFile) => string): string | undefined {
  walk ??= walkFolder(folder);
  let text = "";
  for (let count = 0; count < batchFilesMax && text.length < batchLengthMax; count += 1) {
    const next = walk.next();
    if (next.done) return count === 0 ? undefined : text;
    text += visit(next.value);
  }
  return text;
}

// `backupSource` is the file system of a folder that is being backed up.
function describe(file: WalkedFile, backupSource?: FileSystem): string {
  const { path, location, stats } = file;
  // A socket means nothing without its process, and restic does not save it.
  if (stats.isSocket()) return "";
  const attributes = listXattrs(location)
    .filter(isPortable)
    .sort(byText)
    .map((name) => [name, getXattr(location, name)] as const);
  const digests = attributes.map(([name, value]) => [name, digestOf(value)] as const);
  const detail = detailOf(file);
  const entry = [path, stats.mode, stats.uid, stats.gid, detail, digests] as const;
  const inode = stats.nlink > 1 && !stats.isDirectory() ? inodeOf(file) : "";
  if (backupSource === undefined) return formatLine(entry, inode);
  const fragile = attributes.filter(([name]) => stats.isSymbolicLink() || !isUtf8Name(name));
  const fragileBytes = fragile.reduce((sum, [, value]) => sum + value.length, 0);
  const targetBytes = typeof detail === "string" ? detail.length : 0;
  for (const limit of limitsOf({ path, targetBytes, attributes, fragileBytes }, backupSource)) {
    if (!limits.has(limit.fileSystem)) limits.set(limit.fileSystem, limit);
  }
  const hasValues = fragile.length > 0 && fragileBytes <= valuesBytesMax;
  return hasValues ? formatLine(entry, inodeOf(file), fragile) : formatLine(entry, inode);
}

function detailOf({ location, stats }: WalkedFile): number | string {
  if (stats.isFile()) return stats.size;
  if (stats.isSymbolicLink()) return readlinkSync(location, "latin1");
  return stats.isBlockDevice() || stats.isCharacterDevice() ? stats.rdev : 0;
}

// Includes the device, because each Btrfs subvolume numbers its own inodes.
function inodeOf({ location, stats }: WalkedFile): string {
  const { ino } = Number.isSafeInteger(stats.ino) ? stats : lstatSync(location, { bigint: true });
  return `${stats.dev}:${ino}`;
}

function removeAclAliases({ location }: WalkedFile): string {
  for (const name of listXattrs(location)) {
    if (xfsAclAliases.includes(name)) removeXattr(location, name);
  }
  return "";
}
