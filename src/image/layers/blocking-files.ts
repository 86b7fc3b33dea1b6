import {
  chmodSync,
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  futimesSync,
  lchownSync,
  lutimesSync,
  openSync,
  writeSync,
} from "node:fs";
import { openPathOnly } from "../../base/kernel/open-in-root.ts";
import type { TarHeader } from "../../base/tar/tar-header.ts";
import { applyXattrs, ownerId, timeOf } from "./entry-files.ts";
import { beginWriteback } from "./linux-files.ts";
import type { FileContent } from "./sparse-file.ts";

// These functions block, so they are for worker threads and child processes.

/** Smaller files get no early writeback, because the later sync flushes them in bulk. */
const writebackBytesMin = 128 * 1024;
const writebackStepBytes = 8 * 2 ** 20;

/**
 * Creates a regular file. If it is synced "later", writeback starts early so that it overlaps with the next files.
 */
export async function createFile(
  target: Buffer,
  header: TarHeader,
  content: FileContent,
  sync: "never" | "later" | "now",
): Promise<void> {
  const isDurable = sync !== "never";
  const { O_CREAT, O_EXCL, O_NOFOLLOW, O_WRONLY } = constants;
  const fd = openSync(target, O_CREAT | O_EXCL | O_NOFOLLOW | O_WRONLY, 0o600);
  try {
    let [position, dataEnd, dirtyBytes] = [0, 0, 0];
    for await (const piece of content) {
      // A number is the length of a hole in a sparse file.
      if (typeof piece === "number") {
        position += piece;
        continue;
      }
      for (let offset = 0; offset < piece.length;) {
        offset += writeSync(fd, piece, offset, piece.length - offset, position + offset);
      }
      position += piece.length;
      dataEnd = position;
      dirtyBytes += piece.length;
      if (!isDurable || dirtyBytes < writebackStepBytes) continue;
      beginWriteback(fd);
      dirtyBytes = 0;
    }
    // Extend a file that ends in a hole.
    if (dataEnd < position) ftruncateSync(fd, position);
    if (isDurable && dirtyBytes >= writebackBytesMin) beginWriteback(fd);
    fchownSync(fd, ownerId(header.uid), ownerId(header.gid));
    applyXattrs(target, header);
    // Set after chown, which clears the setuid and setgid bits.
    fchmodSync(fd, header.mode & 0o7777);
    const time = timeOf(header);
    futimesSync(fd, time, time);
    if (sync === "now") fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

/** Sets the owner, extended attributes, mode and time of a tar entry. Does not follow symbolic links. */
export function setMetadata(target: Buffer, header: TarHeader): void {
  lchownSync(target, ownerId(header.uid), ownerId(header.gid));
  applyXattrs(target, header);
  if (header.type !== "symlink") setMode(target, header.mode & 0o7777);
  if (header.type !== "directory") lutimesSync(target, timeOf(header), timeOf(header));
}

// chmod(2) follows a symbolic link, which a running container may have put in the entry's place.
function setMode(target: Buffer, mode: number): void {
  const fd = openSync(target, openPathOnly | constants.O_NOFOLLOW);
  try {
    if (!fstatSync(fd).isSymbolicLink()) chmodSync(`/proc/self/fd/${fd}`, mode);
  } finally {
    closeSync(fd);
  }
}
