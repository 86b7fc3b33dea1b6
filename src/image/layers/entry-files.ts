import { ClusterError } from "../../base/errors.ts";
import { encodePath } from "../../base/tar/file-names.ts";
import type { TarHeader } from "../../base/tar/tar-header.ts";
import { invalidLayerError } from "./entry-path.ts";
import { makeNode, setXattr } from "./linux-files.ts";

/** chown(2) takes 2^32 - 1 to mean "unchanged". */
const idMax = 2 ** 32 - 2;
const linkBytesMax = 4095;
const xattrPrefix = "SCHILY.xattr.";

/** Leaves out "trusted." attributes, which have a meaning for overlayfs. */
export function applyXattrs(target: Buffer, header: TarHeader): void {
  for (const [key, value] of header.pax) {
    if (!key.startsWith(xattrPrefix)) continue;
    const name = key.slice(xattrPrefix.length);
    if (!name.startsWith("trusted.")) setXattr(target, name, value);
  }
}

/** Whether the entry is the device by which overlayfs marks a file as removed. */
export function isWhiteoutDevice({ type, devmajor, devminor }: TarHeader): boolean {
  return type === "character-device" && devmajor === 0 && devminor === 0;
}

/** Creates a device node or named pipe. Throws DATA_LOSS for a whiteout. */
export function makeNodeEntry(
  target: Buffer,
  type: "character-device" | "block-device" | "fifo",
  header: TarHeader,
): void {
  const { devmajor: major, devminor: minor } = header;
  if (isWhiteoutDevice(header)) {
    throw new ClusterError(
      "DATA_LOSS",
      `"${header.name}" is a device 0:0, which overlayfs treats as a removed file`,
    );
  }
  makeNode(target, type, header.mode, type === "fifo" ? 0 : major, type === "fifo" ? 0 : minor);
}

/** Throws DATA_LOSS for a number that cannot be the id of a user or group. */
export function ownerId(value: number): number {
  if (!Number.isInteger(value) || value < 0 || value > idMax) {
    throw invalidLayerError(`the owner of an entry has the invalid id ${value}`);
  }
  return value;
}

/** The target of a link. Throws DATA_LOSS when it is empty or too long. */
export function linkTarget(header: TarHeader): string {
  const target = header.linkname;
  if (target === "" || target.includes("\0") || encodePath(target).length > linkBytesMax) {
    throw invalidLayerError(`the link "${header.name}" has an empty or invalid target`);
  }
  return target;
}

/** The modification time of an entry; 1970 when it has none. */
export function timeOf(header: TarHeader): Date {
  const time = new Date(header.mtimeMs);
  return Number.isNaN(time.getTime()) ? new Date(0) : time;
}
