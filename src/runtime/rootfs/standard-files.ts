import { closeSync, constants } from "node:fs";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { errnoCode } from "../../base/errors.ts";
import { openInRoot, openPathOnly } from "../../base/kernel/open-in-root.ts";

const mountedNames = ["hosts", "hostname", "resolv.conf"];

/** The files that every container has, whatever its image contains. */
export const standardFiles = [
  "/.dockerenv",
  "/etc/mtab",
  ...mountedNames.map((name) => `/etc/${name}`),
];

/**
 * Creates those of `standardFiles` that a mounted root file system lacks. Programs look for /.dockerenv to learn that
 * they run in a container. The files that get their content by a mount are empty.
 */
export async function addStandardFiles(rootfs: string): Promise<void> {
  // None of these calls follows a symbolic link in the last component of its path.
  const touch = (path: string) => writeFile(path, "", { flag: "wx", mode: 0o644 });
  await createAll([touch(`${rootfs}/.dockerenv`), mkdir(`${rootfs}/etc`, 0o755)]);
  const fd = openInRoot(rootfs, "/etc", openPathOnly | constants.O_DIRECTORY);
  if (fd === undefined) return;
  const etc = `/proc/self/fd/${fd}`;
  try {
    await createAll([
      symlink("/proc/mounts", `${etc}/mtab`),
      ...mountedNames.map((name) => touch(`${etc}/${name}`)),
    ]);
  } finally {
    closeSync(fd);
  }
}

async function createAll(creations: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(creations)) {
    if (result.status === "rejected" && errnoCode(result.reason) !== "EEXIST") throw result.reason;
  }
}
