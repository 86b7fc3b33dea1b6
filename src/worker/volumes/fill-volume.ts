import { closeSync, fstatSync, readlinkSync } from "node:fs";
import { chmod, chown, mkdir, readdir, rename, rm, rmdir, stat, utimes } from "node:fs/promises";
import { join } from "node:path";
import { syncFolder } from "../../base/atomic-file.ts";
import { runCommand } from "../../base/command.ts";
import { unmount } from "../../base/kernel/linux.ts";
import { openInRoot, openPathOnly } from "../../base/kernel/open-in-root.ts";
import { syncFileSystemOf } from "../../base/kernel/sync-file-system.ts";
import { mountOverlay } from "../../runtime/rootfs/mount-overlay.ts";

const copyTimeoutMs = 600_000;

export interface FillVolume {
  /** The unpacked image layers, topmost first. */
  readonly layerPaths: readonly string[];
  /** The path in the image whose content is copied. */
  readonly target: string;
  /** The folder to fill. */
  readonly folder: string;
  /**
   * A temporary folder for the copy. It must be on the same file system as `folder`, and must not exist between calls.
   */
  readonly staging: string;
  /** A folder where the image can be mounted temporarily. */
  readonly viewFolder: string;
  /** Whether an earlier copy was interrupted. Then the folder is filled although it is not empty. */
  readonly isBegun: boolean;
  /** Called before the first write. If `fillVolume` does not resolve after that, the next call must have `isBegun`. */
  readonly onBegin: () => Promise<void>;
}

/**
 * Copies the content of a folder in the image to an empty volume, with owners, modes and times. Does nothing when the
 * volume is not empty, or when the image has no such folder. Never replaces files in the volume.
 */
export async function fillVolume(fill: FillVolume): Promise<void> {
  await rm(fill.staging, { recursive: true, force: true });
  if (!fill.isBegun && (await readdir(fill.folder)).length > 0) return;
  await withImage(fill.layerPaths, fill.viewFolder, async (root) => {
    const source = realFolder(root, fill.target);
    if (source === undefined) return;
    if ((await readdir(source)).length > 0) await copyOver(source, fill);
    const { uid, gid, mode, atime, mtime } = await stat(source);
    await chown(fill.folder, uid, gid);
    await chmod(fill.folder, mode & 0o7777);
    await utimes(fill.folder, atime, mtime);
  });
}

// Copies to the staging folder and then renames, so that each file in the volume is complete. Besides, `cp` would
// follow symbolic links of programs that already use the volume.
async function copyOver(source: string, { folder, staging, onBegin }: FillVolume): Promise<void> {
  await onBegin();
  await mkdir(staging, { mode: 0o700 });
  try {
    await copyContent(source, staging);
    // Without this, a power loss could leave empty files.
    await syncFileSystemOf(staging);
    const existingNames = new Set(await readdir(folder));
    for (const name of await readdir(staging)) {
      if (!existingNames.has(name)) await rename(join(staging, name), join(folder, name));
    }
    await syncFolder(folder);
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

async function copyContent(source: string, folder: string): Promise<void> {
  const args = ["-a", "--", `${source}/.`, folder];
  await runCommand("cp", args, { timeoutMs: copyTimeoutMs });
}

/**
 * The real path of a folder in the image, with symbolic links resolved inside the image. It stays valid, because images
 * do not change.
 */
function realFolder(root: string, path: string): string | undefined {
  const fd = openInRoot(root, path, openPathOnly);
  if (fd === undefined) return undefined;
  try {
    return fstatSync(fd).isDirectory() ? readlinkSync(`/proc/self/fd/${fd}`) : undefined;
  } finally {
    closeSync(fd);
  }
}

/** Lets `use` read the files of an image. */
export async function withImage(
  layerPaths: readonly string[],
  viewFolder: string,
  use: (root: string) => Promise<void>,
): Promise<void> {
  const [first, ...others] = new Set(layerPaths);
  if (first === undefined) return;
  if (others.length === 0) return await use(first);
  await mkdir(viewFolder, { recursive: true, mode: 0o700 });
  mountOverlay(layerPaths, viewFolder);
  try {
    await use(viewFolder);
  } finally {
    unmount(viewFolder);
    await rmdir(viewFolder);
  }
}
