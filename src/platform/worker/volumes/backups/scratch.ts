import { lstat } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "../../../../base/command.ts";
import type { Copies } from "../../../../worker/volumes/copies/copies.ts";
import { ifPresent } from "../../../../worker/volumes/files.ts";

/** The time limit of a program that walks through a whole volume. */
export const treeTimeoutMs = 3_600_000;

/** A backup cannot build on the placeholders in its scratch copy, and must begin again without them. */
export class FullBackupNeeded extends Error {}

/** The folder in which a backup makes its copies. */
export function scratchOf({ root }: Pick<Copies, "root">): string {
  return join(root, ".backup");
}

/** Removes a copy that was made beside the volumes. `rm` keeps a large tree out of this process. */
export async function removeScratch(folder: string): Promise<void> {
  if ((await ifPresent(lstat(folder))) === undefined) return;
  await runCommand("rm", ["-rf", "--", folder], { timeoutMs: treeTimeoutMs });
}
