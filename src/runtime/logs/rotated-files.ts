import { readdirSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";
import type { LogLimits } from "../../model/containers/log-config.ts";

/** A numbered file of a log, such as container.log.7. The newest is usually a hard link to the current file. */
export interface RotatedFile {
  readonly path: string;
  readonly number: number;
  readonly inode: number;
  readonly bytes: number;
}

/** The file that conmon opens, and renames to `logPath`, to replace the log. */
export function replacementOf(logPath: string): string {
  return `${logPath}.tmp`;
}

/** The numbered files of the log at `logPath`, oldest first, without one that has yet to replace the current file. */
export function listRotatedFiles(logPath: string): RotatedFile[] {
  const files = listNumberedFiles(logPath);
  const pending = statSync(replacementOf(logPath), { throwIfNoEntry: false })?.ino;
  return files.filter(({ inode }) => inode !== pending);
}

export function listNumberedFiles(logPath: string): RotatedFile[] {
  const prefix = `${basename(logPath)}.`;
  return readdirSync(dirname(logPath))
    .flatMap((name) => {
      const number = name.startsWith(prefix) ? Number(name.slice(prefix.length)) : 0;
      const path = `${logPath}.${number}`;
      const stats = number > 0 ? statSync(path, { throwIfNoEntry: false }) : undefined;
      return stats === undefined ? [] : [{ path, number, inode: stats.ino, bytes: stats.size }];
    })
    .sort((a, b) => a.number - b.number);
}

/**
 * Given the sizes of the full files, oldest first, says how many to remove, and how many bytes to cut from the
 * start of the next one. It counts bytes instead of files, because a burst of output makes a file larger than planned.
 */
export function planPrune(
  sizes: readonly number[],
  { fileBytes, files }: LogLimits,
): { removed: number; cutBytes: number } {
  let total = sizes.reduce((sum, size) => sum + size, 0);
  let removed = 0;
  for (const size of sizes) {
    // Keep at least `files - 1` files' worth of output, besides the current file.
    if (total - size < (files - 1) * fileBytes) break;
    total -= size;
    removed += 1;
  }
  return { removed, cutBytes: Math.max(0, total - files * fileBytes) };
}
