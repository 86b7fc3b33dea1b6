import { runCommand, tryCommand } from "../base/command.ts";

const pathsPerCall = 200;

/** Removes a folder of any size. Node's `rm` would work on all its files at once, which needs much memory. */
export async function removeFolder(path: string): Promise<void> {
  await runCommand("rm", ["-rf", "--one-file-system", "--", path], { timeoutMs: 3_600_000 });
}

/** The disk space of each file or folder, without other file systems below it. One that does not exist is left out. */
export async function diskBytes(paths: readonly string[]): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  for (let at = 0; at < paths.length; at += pathsPerCall) {
    const args = ["-sx0B1", "--", ...paths.slice(at, at + pathsPerCall)];
    // du also prints a total when files have vanished while it ran.
    const { stdout } = await tryCommand("du", args, { timeoutMs: 600_000 });
    for (const [, bytes, path = ""] of stdout.matchAll(/(\d+)\t([^\0]+)/g))
      sizes.set(path, Number(bytes));
  }
  return sizes;
}
