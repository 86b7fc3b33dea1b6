import { randomUUID } from "node:crypto";
import { closeSync, fstatSync } from "node:fs";
import { lchown, link, lstat, mkdir, rename, rm, stat, symlink } from "node:fs/promises";
import { posix } from "node:path";
import type { Readable } from "node:stream";
import { ClusterError, invalidArgument, unlessMissing } from "../../base/errors.ts";
import { openInRoot, openPathOnly } from "../../base/kernel/open-in-root.ts";
import { WrittenFileSystems } from "../../base/kernel/sync-file-system.ts";
import { encodePath } from "../../base/tar/file-names.ts";
import { readTar } from "../../base/tar/read-tar.ts";
import type { TarHeader } from "../../base/tar/tar-header.ts";
import { decompress } from "../../image/layers/decompress.ts";
import {
  applyMetadata,
  linkTarget,
  makeNodeEntry,
  writeFileEntry,
} from "../../image/layers/entry-files.ts";
import { hostOwner, type Owner } from "../../runtime/userns/id-map.ts";
import { openPath, type RootedPath } from "./container-path.ts";

export interface WriteArchiveOptions {
  /** Whether to refuse to replace a folder by a file, and a file by a folder. */
  readonly noOverwriteDirNonDir: boolean;
  /** Replaces the owners in the archive. */
  readonly owner?: Owner | undefined;
  /** Whether an entry gets the owner of what it replaces, or else of its folder. Existing folders keep their modes. */
  readonly inheritsOwners?: boolean;
  /**
   * Whether new files are written to a temporary name, fsynced and renamed. Existing files are always replaced that
   * way.
   */
  readonly isAtomic?: boolean;
}

/**
 * Unpacks a tar archive, which may be compressed, into a folder of a container. The parent folder of each entry is
 * resolved inside the container's root, so that symbolic links of a running program cannot lead to the host. Throws
 * NOT_FOUND when the folder does not exist, INVALID_ARGUMENT for a damaged archive, and PERMISSION_DENIED when the
 * container is read-only. When it resolves, all entries are on the disk.
 */
export async function writeArchive(
  { root, path, isReadOnly, users }: RootedPath,
  source: Readable,
  options: WriteArchiveOptions,
): Promise<void> {
  const { owner, inheritsOwners } = options;
  if (isReadOnly) {
    throw new ClusterError("PERMISSION_DENIED", "container rootfs is marked read-only");
  }
  // Fail early unless the destination is an existing folder.
  await withFolder(root, path, async () => {});
  const written = new WrittenFileSystems();
  try {
    for await (const { header, content } of readTar(decompress(source))) {
      // Resolving against "/" keeps ".." from leaving the folder. "" is the folder itself.
      const name = posix.resolve("/", header.name).slice(1);
      if (name === "") continue;
      const parent = posix.join(path, posix.dirname(name));
      // `users` is set if the container's user ids are remapped.
      const folderOwner = inheritsOwners ? "parent" : users && hostOwner(users);
      await createFolders(root, path, posix.dirname(name), folderOwner);
      Object.assign(header, owner);
      if (users !== undefined) Object.assign(header, hostOwner(users, header));
      await withFolder(root, parent, async (folder) => {
        const target = `${folder}/${posix.basename(name)}`;
        await written.add(folder);
        await writeEntry(root, path, target, header, content, options);
      });
    }
    await written.sync();
  } catch (error) {
    if (error instanceof ClusterError || (error instanceof Error && "syscall" in error))
      throw error;
    throw new ClusterError("INVALID_ARGUMENT", "the archive is damaged or not a tar file", {
      cause: error,
    });
  } finally {
    await written.close();
  }
}

async function writeEntry(
  root: string,
  base: string,
  targetPath: string,
  header: TarHeader,
  content: AsyncIterable<Uint8Array>,
  { noOverwriteDirNonDir, inheritsOwners, isAtomic }: WriteArchiveOptions,
): Promise<void> {
  const target = encodePath(targetPath);
  const existing = await lstat(target).catch(unlessMissing);
  const isFolder = header.type === "directory";
  if (existing !== undefined && noOverwriteDirNonDir && existing.isDirectory() !== isFolder) {
    const kind = (folder: boolean): string => (folder ? "directory" : "non-directory");
    throw invalidArgument(
      `cannot overwrite ${kind(existing.isDirectory())} with ${kind(isFolder)}: ${header.name}`,
    );
  }
  if (inheritsOwners) {
    if (isFolder && existing?.isDirectory()) return;
    const { uid, gid } = existing ?? (await stat(posix.dirname(targetPath)));
    Object.assign(header, { uid, gid });
  }
  if ((isAtomic || existing?.isFile()) && header.type === "file") {
    const temporary = encodePath(`${posix.dirname(targetPath)}/.skep-${randomUUID()}`);
    try {
      await writeFileEntry(temporary, header, content, { isSynced: true });
      return await rename(temporary, target);
    } catch (error) {
      await rm(temporary, { force: true });
      throw error;
    }
  }
  if (existing !== undefined && !(existing.isDirectory() && isFolder)) {
    await rm(target, { recursive: true, force: true });
  }
  switch (header.type) {
    case "file":
      await writeFileEntry(target, header, content);
      return;
    case "directory":
      if (existing?.isDirectory() !== true) await mkdir(target, { mode: 0o755 });
      await applyMetadata(target, header);
      return;
    case "symlink":
      await symlink(encodePath(linkTarget(header)), target);
      await applyMetadata(target, header);
      return;
    case "link": {
      const name = posix.join(base, posix.resolve("/", linkTarget(header)));
      await withFolder(root, posix.dirname(name), (folder) =>
        link(encodePath(`${folder}/${posix.basename(name)}`), target),
      );
      return;
    }
    case "character-device":
    case "block-device":
    case "fifo":
      makeNodeEntry(target, header.type, header);
      await applyMetadata(target, header);
      return;
    default:
      throw invalidArgument(`entry "${header.name}" is of an unknown type`);
  }
}

async function createFolders(
  root: string,
  base: string,
  relative: string,
  owner: Owner | "parent" | undefined,
): Promise<void> {
  if (relative === ".") return;
  const parent = posix.dirname(relative);
  const path = posix.join(base, relative);
  const fd = openInRoot(root, encodePath(path), openPathOnly);
  if (fd !== undefined) {
    closeSync(fd);
    return;
  }
  await createFolders(root, base, parent, owner);
  await withFolder(root, posix.join(base, parent), async (folder) => {
    const created = encodePath(`${folder}/${posix.basename(relative)}`);
    await mkdir(created, { mode: 0o755 });
    const ids = owner === "parent" ? await stat(folder) : owner;
    if (ids !== undefined) await lchown(created, ids.uid, ids.gid);
  });
}

// Opens a folder and calls `use` with its /proc/self/fd path, so that the container cannot swap the folder in a race.
async function withFolder(
  root: string,
  path: string,
  use: (folder: string) => Promise<unknown>,
): Promise<void> {
  const fd = openPath(root, encodePath(path), 0, path);
  try {
    if (!fstatSync(fd).isDirectory()) {
      throw invalidArgument("extraction point is not a directory");
    }
    await use(`/proc/self/fd/${fd}`);
  } finally {
    closeSync(fd);
  }
}
