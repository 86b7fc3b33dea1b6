import { constants } from "node:fs";
import { chmod, type FileHandle, lchown, lutimes, open } from "node:fs/promises";
import type tar from "tar-stream";
import { ClusterError } from "../../base/errors.ts";
import { makeNode, setXattr } from "./linux-files.ts";

const idMax = 2 ** 32 - 2;
const linkBytesMax = 4095;
const xattrPrefix = "SCHILY.xattr.";

/**
 * Applies the PAX records for owners and times, which hold what does not fit into a tar header. tar-stream itself
 * applies only those for names and the size.
 */
export function withPaxFields(header: tar.Header): tar.Header {
  if (typeof header.pax !== "object" || header.pax === null) return header;
  const records = new Map<string, unknown>(Object.entries(header.pax));
  const mtime = records.get("mtime");
  return {
    ...header,
    uid: Number(records.get("uid") || header.uid),
    gid: Number(records.get("gid") || header.gid),
    mtime: mtime ? new Date(Number(mtime) * 1000) : header.mtime,
  };
}

/** Creates a regular file with the content, owner, mode and time of a tar entry. */
export async function writeFileEntry(
  target: string,
  header: tar.Header,
  content: AsyncIterable<Uint8Array>,
): Promise<void> {
  const { O_CREAT, O_EXCL, O_NOFOLLOW, O_WRONLY } = constants;
  const file: FileHandle = await open(target, O_CREAT | O_EXCL | O_NOFOLLOW | O_WRONLY, 0o600);
  try {
    for await (const chunk of content) await file.writeFile(chunk);
    await file.chown(ownerId(header.uid), ownerId(header.gid));
    applyXattrs(target, header);
    // Set after chown, which clears the setuid and setgid bits.
    await file.chmod(header.mode & 0o7777);
    await file.utimes(timeOf(header), timeOf(header));
  } finally {
    await file.close();
  }
}

/** Sets the owner, extended attributes, mode and time of a tar entry. Does not follow symbolic links. */
export async function applyMetadata(target: string, header: tar.Header): Promise<void> {
  await lchown(target, ownerId(header.uid), ownerId(header.gid));
  applyXattrs(target, header);
  if (header.type !== "symlink") await chmod(target, header.mode & 0o7777);
  if (header.type !== "directory") await lutimes(target, timeOf(header), timeOf(header));
}

/** Leaves out "trusted." attributes, which have a meaning for overlayfs, and values that tar-stream has damaged. */
function applyXattrs(target: string, header: tar.Header): void {
  const pax = header.pax;
  if (typeof pax !== "object" || pax === null) return;
  for (const [key, value] of Object.entries(pax)) {
    if (!key.startsWith(xattrPrefix)) continue;
    const name = key.slice(xattrPrefix.length);
    if (name.startsWith("trusted.")) continue;
    if (Buffer.isBuffer(value)) setXattr(target, name, value);
    else if (typeof value === "string" && !value.includes("\ufffd"))
      setXattr(target, name, Buffer.from(value));
  }
}

/** Creates a device node or named pipe. Throws DATA_LOSS for device 0:0, which is a whiteout for overlayfs. */
export function makeNodeEntry(
  target: string,
  type: "character-device" | "block-device" | "fifo",
  header: tar.Header,
): void {
  const major = header.devmajor ?? 0;
  const minor = header.devminor ?? 0;
  if (type === "character-device" && major === 0 && minor === 0) {
    throw new ClusterError(
      "DATA_LOSS",
      `the layer is refused: "${header.name}" is a device 0:0, which overlayfs treats as a removed file`,
    );
  }
  makeNode(target, type, header.mode, type === "fifo" ? 0 : major, type === "fifo" ? 0 : minor);
}

function ownerId(id: number | undefined): number {
  const value = id ?? 0;
  if (!Number.isInteger(value) || value < 0 || value > idMax) {
    throw new ClusterError(
      "DATA_LOSS",
      `the layer is refused: the owner of an entry has the invalid id ${value}`,
    );
  }
  return value;
}

/** The target of a link. Throws DATA_LOSS when it is empty or too long. */
export function linkTarget(header: tar.Header): string {
  const target = header.linkname ?? "";
  if (target === "" || target.includes("\0") || Buffer.byteLength(target) > linkBytesMax) {
    throw new ClusterError(
      "DATA_LOSS",
      `the layer is refused: the link "${header.name}" has an empty or invalid target`,
    );
  }
  return target;
}

/** The modification time of an entry; 1970 when it has none. */
export function timeOf(header: tar.Header): Date {
  const time = header.mtime?.getTime() ?? 0;
  return Number.isFinite(time) ? new Date(time) : new Date(0);
}
