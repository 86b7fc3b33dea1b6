import type { RestoreLimit } from "../../../../gen/skep/RestoreLimit.ts";
import type { FileSystem } from "./attributes.ts";
import { quotePath, valuesBytesMax } from "./entry.ts";

/** What decides whether a file system can store a file. */
export interface FileDemands {
  readonly path: string;
  /** The length of a symbolic link's target; otherwise 0. */
  readonly targetBytes: number;
  readonly attributes: readonly (readonly [name: string, value: Buffer])[];
  /** The size of the attributes that restic may lose. */
  readonly fragileBytes: number;
}

/** PATH_MAX, less room for the folder into which restic restores by absolute paths. */
const pathBytesMax = 3_900;
/** ext4 has one block for a file's attributes. This is 4 KiB without its header and end mark. */
const ext4AttributesBytesMax = 4_060;
/** A Btrfs attribute must fit into one tree node. This is 16 KiB without the headers. */
const btrfsAttributeBytesMax = 16_228;
const xfsTargetBytesMax = 1_023;

interface Rule {
  /** "" stands for every file system. */
  readonly fileSystem: FileSystem | "";
  readonly isExceeded: (file: FileDemands) => boolean;
  readonly text: string;
}

const rules: readonly Rule[] = [
  {
    fileSystem: "",
    isExceeded: ({ path }) => path.length > pathBytesMax,
    text: `has a path of more than ${pathBytesMax} bytes`,
  },
  {
    fileSystem: "",
    isExceeded: ({ fragileBytes }) => fragileBytes > valuesBytesMax,
    text: "has more extended attributes than a backup can hold",
  },
  {
    fileSystem: "ext4",
    isExceeded: ({ attributes }) =>
      attributes.reduce((sum, it) => sum + ext4BytesOf(...it), 0) > ext4AttributesBytesMax,
    text: "has more extended attributes than ext4 can store",
  },
  {
    fileSystem: "btrfs",
    isExceeded: ({ attributes }) =>
      attributes.some(([name, value]) => name.length + value.length > btrfsAttributeBytesMax),
    text: "has a larger extended attribute than Btrfs can store",
  },
  {
    fileSystem: "xfs",
    isExceeded: ({ targetBytes }) => targetBytes > xfsTargetBytesMax,
    text: "has a longer link target than XFS can store",
  },
];

/** Why a restore of the file would not be exact. The file system that has the file evidently can store it. */
export function limitsOf(file: FileDemands, source: FileSystem): RestoreLimit[] {
  return rules
    .filter(({ fileSystem, isExceeded }) => fileSystem !== source && isExceeded(file))
    .map(({ fileSystem, text }) => ({ fileSystem, reason: `${quotePath(file.path)} ${text}` }));
}

// An entry has 16 bytes and the name without its prefix. Both parts are padded to 4 bytes.
function ext4BytesOf(name: string, value: Buffer): number {
  const padded = (bytes: number) => Math.ceil(bytes / 4) * 4;
  return padded(16 + name.length - name.indexOf(".") - 1) + padded(value.length);
}
