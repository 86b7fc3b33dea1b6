import { runCommand } from "../base/command.ts";

/** Removes a folder of any size. Node's `rm` would work on all its files at once, which needs much memory. */
export async function removeFolder(path: string): Promise<void> {
  await runCommand("rm", ["-rf", "--one-file-system", "--", path], { timeoutMs: 3_600_000 });
}
