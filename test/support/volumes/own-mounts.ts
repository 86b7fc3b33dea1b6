import assert from "node:assert/strict";
import { once } from "node:events";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";

/**
 * From its next start, the daemon sees `ownFolderOf` at this path. An idle process holds the mount namespace while the
 * daemon is down, so this must be repeated only after the host has died.
 */
export async function giveOwnMounts(daemon: TestDaemon, path: string): Promise<void> {
  const script = 'mount --bind "$0" "$1"; echo $?; exec sleep infinity';
  const holder = daemon.host.spawn(
    "unshare",
    ["-m", "sh", "-c", script, ownFolderOf(daemon), path],
    { stdio: ["ignore", "pipe", "inherit"] },
  );
  assert.equal(String(await once(must(holder.stdout, "its output"), "data")), "0\n");
  daemon.prefix = ["nsenter", "-m", "-t", String(holder.pid)];
}

export function ownFolderOf({ host }: TestDaemon): string {
  return join(host.stateDir, "srv");
}
