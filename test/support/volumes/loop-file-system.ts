import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { hasLoopDevices } from "../disks/test-disk.ts";

export const fileSystemKinds = ["ext4", "xfs", "btrfs"] as const;
export type FileSystemKind = (typeof fileSystemKinds)[number];

export interface LoopFileSystem {
  readonly kind: FileSystemKind;
  /** XFS needs at least 300 MiB, and Btrfs 110 MiB. The image is sparse. */
  readonly sizeMiB?: number;
}

/** Whether this kernel can mount such a file system from a file. */
export function canMount(kind: FileSystemKind): boolean {
  return hasLoopDevices && readFileSync("/proc/filesystems", "utf8").includes(`\t${kind}\n`);
}

/**
 * Mounts a new file system at a path in the host's folder, and returns the full path. Both the test and the host's
 * programs see it. It survives `boot`, and is removed with the host.
 */
export function mountLoopFileSystem(
  { stateDir }: Pick<TestHost, "stateDir">,
  path: string,
  { kind, sizeMiB = 320 }: LoopFileSystem,
): string {
  const [image, folder] = [join(stateDir, `${randomUUID()}.img`), join(stateDir, path)];
  execFileSync("truncate", ["-s", `${sizeMiB}M`, image]);
  // Without blocks reserved for root, a full ext4 is full for the daemon too.
  execFileSync(`mkfs.${kind}`, ["-q", ...(kind === "ext4" ? ["-m0", "-b4096"] : []), image]);
  execFileSync("mount", ["-o", "loop,X-mount.mkdir", image, folder]);
  rmSync(join(folder, "lost+found"), { recursive: true, force: true });
  return folder;
}

/** Restarts a daemon that has no volumes yet with its volumes folder on a new file system. Returns that folder. */
export async function giveVolumesFileSystem(
  daemon: TestDaemon,
  fileSystem: LoopFileSystem,
): Promise<string> {
  await daemon.stop();
  const folder = mountLoopFileSystem(daemon.host, "d/volumes", fileSystem);
  await daemon.start();
  return folder;
}
