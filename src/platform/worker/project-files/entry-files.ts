import { createHash } from "node:crypto";
import { closeSync, constants, type Stats } from "node:fs";
import { type FileHandle, lchown, lstat, mkdir, open, readlink, symlink } from "node:fs/promises";
import { posix } from "node:path";
import type { Entry, Owner } from "../../../api/syntax/project-files/archive.ts";
import { openInRoot, openPathOnly } from "../../../base/kernel/open-in-root.ts";
import { ifPresent, isEmptyFolder } from "../../../worker/volumes/files.ts";

// Tasks may change a volume while the daemon writes to it. So no call here follows a link in the last part of a path,
// and the parts before it are resolved inside the volume.

export const readFlags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

/** What lies at a path. */
export interface Found {
  readonly type: Entry["type"] | "other";
  /** As in an entry. */
  readonly content: string;
  /** Set for a folder. */
  readonly hasEntries?: boolean;
}

/** Calls `use` with a path of the host for `path` in `root`. Does nothing if its parent is no folder. */
export async function inRoot<T>(
  root: string,
  path: string,
  use: (place: string) => Promise<T>,
): Promise<T | undefined> {
  const fd = openInRoot(root, posix.dirname(path), openPathOnly | constants.O_DIRECTORY);
  if (fd === undefined) return undefined;
  try {
    return await use(`/proc/self/fd/${fd}/${posix.basename(path) || "."}`);
  } finally {
    closeSync(fd);
  }
}

export function statOf(place: string): Promise<Stats | undefined> {
  return ifPresent(lstat(place));
}

export async function look(place: string): Promise<Found | undefined> {
  const stats = await statOf(place);
  if (stats === undefined) return undefined;
  if (stats.isSymbolicLink()) return { type: "link", content: await readlink(place) };
  if (stats.isDirectory())
    return { type: "folder", content: "", hasEntries: !(await isEmptyFolder(place)) };
  if (!stats.isFile()) return { type: "other", content: "" };
  const hash = createHash("sha256");
  for await (const chunk of (await open(place, readFlags)).createReadStream({ end: stats.size }))
    hash.update(chunk);
  return { type: "file", content: hash.digest("hex") };
}

/** Creates an entry at a place that must be free. */
export async function createEntry(
  place: string,
  { type, mode, content }: Pick<Entry, "type" | "mode" | "content">,
  chunks: AsyncIterable<Buffer> | Iterable<Buffer>,
  owner: Owner,
  time?: Date,
): Promise<void> {
  if (type === "link") {
    await symlink(content, place);
    return await lchown(place, owner.uid, owner.gid);
  }
  if (type === "folder") await mkdir(place, { mode: 0o700 });
  await withOpen(place, type === "file" ? "wx" : readFlags, async (file) => {
    if (type === "file") for await (const chunk of chunks) await file.writeFile(chunk);
    await file.chown(owner.uid, owner.gid);
    await file.chmod(mode & 0o7777);
    if (time !== undefined) await file.utimes(time, time);
  });
}

export async function withOpen<T>(
  place: string,
  flags: string | number,
  use: (file: FileHandle) => Promise<T>,
): Promise<T> {
  const file = await open(place, flags, 0o600);
  return await use(file).finally(() => file.close());
}

/** Creates the folders above a path in `root`. */
export async function makeParents(
  root: string,
  path: string,
  owner: Owner = { uid: 0, gid: 0 },
): Promise<void> {
  const parent = posix.dirname(path);
  if (parent === "." || (await inRoot(root, path, async () => true))) return;
  await makeParents(root, parent, owner);
  await inRoot(root, parent, async (place) => {
    if (await statOf(place)) return;
    await createEntry(place, { type: "folder", mode: 0o755, content: "" }, [], owner);
  });
}
