import { closeSync, fstatSync } from "node:fs";
import { mkdir, readdir, rm, rmdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { invalidArgument } from "../../base/errors.ts";
import { mount, mountFlags } from "../../base/kernel/linux.ts";
import { openInRoot, openPathOnly } from "../../base/kernel/open-in-root.ts";
import { unmountAll } from "./driver-mount.ts";

/** An opened folder or file in a volume. It stays the same when a program replaces its parent folders. */
export interface OpenSubpath {
  /** A path for this process and its child processes, which is valid until `close`. */
  readonly path: string;
  readonly isFolder: boolean;
  close(): void;
}

/**
 * Opens a path in a volume. Symbolic links cannot lead out of the volume. Throws INVALID_ARGUMENT when the path does
 * not exist.
 */
export function openSubpath(
  volume: { name: string; mountpoint: string },
  subpath: string,
): OpenSubpath {
  const fd = openInRoot(volume.mountpoint, subpath, openPathOnly);
  if (fd === undefined) {
    throw invalidArgument(
      `volume ${volume.name}: cannot access path ${join(volume.mountpoint, subpath)}: no such file or directory; create it in the volume first`,
    );
  }
  return {
    path: `/proc/${process.pid}/fd/${fd}`,
    isFolder: fstatSync(fd).isDirectory(),
    close: () => closeSync(fd),
  };
}

/** Bind-mounts an opened subpath at `target`, which is created. Programs in containers cannot redirect that path. */
export async function bindSubpath(subpath: OpenSubpath, target: string): Promise<void> {
  await unmountAll(target);
  await mkdir(dirname(target), { recursive: true, mode: 0o700 });
  if (subpath.isFolder) await mkdir(target, { recursive: true });
  else await writeFile(target, "");
  mount(subpath.path, target, "none", mountFlags.bind, "");
}

/** Removes a folder with the mounts that `bindSubpath` has created in it. */
export async function unbindSubpaths(folder: string): Promise<void> {
  const names = await readdir(folder).catch(() => []);
  for (const name of names) {
    const target = join(folder, name);
    await unmountAll(target);
    // Never removed recursively: if it were still mounted, that would delete the volume's content.
    await rmdir(target).catch(() => rm(target, { force: true }));
  }
  if (names.length > 0) await rmdir(folder);
}
