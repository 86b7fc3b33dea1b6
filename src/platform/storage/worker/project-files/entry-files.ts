import { createHash } from "node:crypto";
import { closeSync, constants, type Stats } from "node:fs";
import { type FileHandle, lchown, lstat, mkdir, open, readlink, symlink } from "node:fs/promises";
import { posix } from "node:path";
import type { Entry, Owner } from "../../../../api/syntax/project-files/archive.ts";
import { openInRoot, openPathOnly } from "../../../../base/kernel/open-in-root.ts";
import { ifPresent, isEmptyFolder } from "../../../../worker/volumes/files.ts";

// Tasks may modify a volume while the daemon writes to it. To prevent symlink attacks, no function here follows a
// symlink in the last path component, and all other components are resolved within the volume.

export const readFlags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

/** What currently exists at a path. */
export interface ExistingEntry {
  readonly type: Entry["type"] | "other";
  /** The SHA-256 of a file, or the target of a symlink; otherwise "". */
  readonly content: string;
  /** Set for a folder. */
  readonly hasEntries?: boolean;
}

/** Resolves `path` within `root`, and calls `use` with the host path. Does nothing if the parent is not a folder. */
export async function inRoot<T>(
  root: string,
  path: string,
  use: (hostPath: string) => Promise<T>,
): Promise<T | undefined> {
  const fd = openInRoot(root, posix.dirname(path), openPathOnly | constants.O_DIRECTORY);
  if (fd === undefined) return undefined;
  try {
    return await use(`/proc/self/fd/${fd}/${posix.basename(path) || "."}`);
  } finally {
    closeSync(fd);
  }
}

export function statOf(hostPath: string): Promise<Stats | undefined> {
  return ifPresent(lstat(hostPath));
}

export async function inspectPath(hostPath: string): Promise<ExistingEntry | undefined> {
  const stats = await statOf(hostPath);
  if (stats === undefined) return undefined;
  if (stats.isSymbolicLink()) return { type: "link", content: await readlink(hostPath) };
  if (stats.isDirectory())
    return { type: "folder", content: "", hasEntries: !(await isEmptyFolder(hostPath)) };
  if (!stats.isFile()) return { type: "other", content: "" };
  const hash = createHash("sha256");
  for await (const chunk of (await open(hostPath, readFlags)).createReadStream({ end: stats.size }))
    hash.update(chunk);
  return { type: "file", content: hash.digest("hex") };
}

/** Creates a file, folder or symlink. The path must not exist yet. */
export async function createEntry(
  hostPath: string,
  { type, mode, content }: Pick<Entry, "type" | "mode" | "content">,
  chunks: AsyncIterable<Buffer> | Iterable<Buffer>,
  owner: Owner,
  time?: Date,
): Promise<void> {
  if (type === "link") {
    await symlink(content, hostPath);
    return await lchown(hostPath, owner.uid, owner.gid);
  }
  if (type === "folder") await mkdir(hostPath, { mode: 0o700 });
  await withOpen(hostPath, type === "file" ? "wx" : readFlags, async (file) => {
    if (type === "file") for await (const chunk of chunks) await file.writeFile(chunk);
    await file.chown(owner.uid, owner.gid);
    await file.chmod(mode & 0o7777);
    if (time !== undefined) await file.utimes(time, time);
  });
}

export async function withOpen<T>(
  hostPath: string,
  flags: string | number,
  use: (file: FileHandle) => Promise<T>,
): Promise<T> {
  const file = await open(hostPath, flags, 0o600);
  return await use(file).finally(() => file.close());
}

/** Creates the folders above a path in `root`. */
export async function makeParents(
  root: string,
  path: string,
  owner: Owner = { uid: 0, gid: 0 },
): Promise<void> {
  const parent = posix.dirname(path);
  const parentExists = parent === "." || (await inRoot(root, path, async () => true));
  if (parentExists) return;
  await makeParents(root, parent, owner);
  await inRoot(root, parent, async (hostPath) => {
    if (await statOf(hostPath)) return;
    await createEntry(hostPath, { type: "folder", mode: 0o755, content: "" }, [], owner);
  });
}
