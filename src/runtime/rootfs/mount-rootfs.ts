import { lstat, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { failedPrecondition, unlessMissing } from "../../base/errors.ts";
import { mountOverlay } from "./mount-overlay.ts";

/** Mounts image layers and a writable layer at `folders.rootfs`. Creates the folders. */
export async function mountRootfs(
  layerPaths: readonly string[],
  folders: { readonly upper: string; readonly work: string; readonly rootfs: string },
): Promise<void> {
  const { upper, work, rootfs } = folders;
  await Promise.all([upper, work, rootfs].map((path) => mkdir(path, { recursive: true })));
  mountOverlay(layerPaths, rootfs, { upper, work });
}

/**
 * Throws FAILED_PRECONDITION for an image whose /dev, /proc or /sys is not a folder. With a symbolic link there, runc
 * would mount onto paths of the host (CVE-2026-41579, CVE-2026-47766).
 */
export async function checkRootfs(rootfs: string): Promise<void> {
  for (const name of ["dev", "proc", "sys"]) {
    const found = await lstat(join(rootfs, name)).catch(unlessMissing);
    if (found !== undefined && !found.isDirectory()) {
      throw failedPrecondition(`the image is refused: its /${name} is not a folder`);
    }
  }
}
