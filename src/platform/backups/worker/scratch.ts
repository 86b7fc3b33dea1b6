import { lstat } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "../../../base/command.ts";
import { type ClusterError, isClusterError } from "../../../base/errors.ts";
import { readBootId } from "../../../base/kernel/boot-id.ts";
import { ifPresent } from "../../../worker/volumes/files.ts";
import { runScript } from "../../storage/worker/rsync/run-script.ts";
import { dataEntry } from "../model/backup-series.ts";
import { failedFor } from "../restic/failure.ts";

/** The timeout for commands that walk a whole volume. */
export const treeTimeoutMs = 3_600_000;

/** Thrown when an incremental backup is not possible, so that it is retried as a full backup. */
export class FullBackupNeeded extends Error {}

/** Whether a backup has failed because of the volume's disk, rather than a full repository. */
export function isLackOfSpace(error: unknown): error is ClusterError {
  return isClusterError(error, "RESOURCE_EXHAUSTED") && !failedFor(error, "full");
}

/** The rsync destination and work folder within a scratch folder. */
export function foldersIn(folder: string): { to: string; workFolder: string } {
  return { to: join(folder, dataEntry), workFolder: join(folder, "passes") };
}

/** Runs a script on the copy in a scratch folder, and returns its output. $1 is the boot id. */
export async function runInCopy(
  folder: string,
  script: string,
  signal: AbortSignal,
): Promise<string> {
  const { to, workFolder } = foldersIn(folder);
  const args = [await readBootId()];
  return await runScript({ folder: to, workFolder, access: "rw", script, args, signal });
}

/** Removes a scratch folder. Uses `rm`, so that a large tree is not walked in this process. */
export async function removeScratch(folder: string): Promise<void> {
  if ((await ifPresent(lstat(folder))) === undefined) return;
  await runCommand("rm", ["-rf", "--one-file-system", "--", folder], { timeoutMs: treeTimeoutMs });
}
