import { createHash } from "node:crypto";
import { lstatSync, readlinkSync } from "node:fs";
import { serveCalls } from "../../../../base/async/call-thread.ts";
import { getXattr, listXattrs, removeXattr } from "../../../../base/kernel/xattrs.ts";
import { byText } from "../../../../base/lists.ts";
import { isPortable, xfsAclAliases } from "./attributes.ts";
import { formatLine } from "./entry.ts";
import { type WalkedFile, walkFolder } from "./walk-folder.ts";

// The entry point of the thread that walks one folder. Other modules may import only types from it.

/** A call returns after this many files or characters, so that the walk can be cancelled and its output is bounded. */
const batchFilesMax = 1_000;
const batchLengthMax = 256 * 1024;
/** 128 bits in Base64. */
const digestLength = 22;

let walk: Generator<WalkedFile> | undefined;

// The first two methods continue the walk of the folder, and return undefined after its end.
const methods = {
  describe: (folder: string) => nextBatch(folder, describe),
  removeAclAliases: (folder: string) => nextBatch(folder, removeAclAliases),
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

function describe(file: WalkedFile): string {
  const { path, location, stats } = file;
  // A socket means nothing without its process, and restic does not save it.
  if (stats.isSocket()) return "";
  const attributes = listXattrs(location)
    .filter(isPortable)
    .sort(byText)
    .map((name) => [name, digestOf(getXattr(location, name))] as const);
  const { mode, uid, gid } = stats;
  return formatLine([path, mode, uid, gid, detailOf(file), attributes], inodeOf(file));
}

function detailOf({ location, stats }: WalkedFile): number | string {
  if (stats.isFile()) return stats.size;
  if (stats.isSymbolicLink()) return readlinkSync(location, "latin1");
  return stats.isBlockDevice() || stats.isCharacterDevice() ? stats.rdev : 0;
}

// Includes the device, because each Btrfs subvolume numbers its own inodes.
function inodeOf({ location, stats }: WalkedFile): string {
  if (stats.nlink < 2 || stats.isDirectory()) return "";
  const { ino } = Number.isSafeInteger(stats.ino) ? stats : lstatSync(location, { bigint: true });
  return `${stats.dev}:${ino}`;
}

function digestOf(value: Buffer): string {
  return createHash("sha256").update(value).digest("base64").slice(0, digestLength);
}

function removeAclAliases({ location }: WalkedFile): string {
  for (const name of listXattrs(location)) {
    if (xfsAclAliases.includes(name)) removeXattr(location, name);
  }
  return "";
}
