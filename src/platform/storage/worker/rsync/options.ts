import { type FileSystem, xfsAclAliases } from "../manifest/attributes.ts";
import { changesFile } from "./listing.ts";

// Each side builds its own rsync arguments from these lists. Arguments are never accepted from the other node.

/** "local-changes" copies only the entries in `changesFile`, which requires both sides to be on the same node. */
export type Transport = "remote" | "local" | "local-changes";

export function transportOf(isRemote: boolean, changesFolder: string | undefined): Transport {
  if (isRemote) return "remote";
  return changesFolder === undefined ? "local" : "local-changes";
}

const shared = [
  ...["--archive", "--hard-links", "--acls", "--sparse", "--numeric-ids"],
  // Given once, it omits the attributes in which an application's own `rsync --fake-super` has stored owners and modes.
  ...["--xattrs", "--xattrs"],
  // Patch large files in place instead of rewriting them. `listing.ts` makes that safe for hard links.
  ...["--inplace", "--no-whole-file"],
];

// rsync's other --delete modes hold all file names in memory.
const wholeTree = ["--delete-during"];

// Without compression, the holes of sparse files would be sent as zeros.
const compression = ["--compress", "--compress-level=1"];

/** `changesPath` is the path of `changesFile` as this side of rsync refers to it. */
function optionsFor(transport: Transport, changesPath: string): string[] {
  if (transport === "local-changes") return [...shared, "--from0", `--files-from=${changesPath}`];
  return [...shared, ...wholeTree, ...(transport === "remote" ? compression : [])];
}

/** The arguments for the sending rsync, which reads /data. It uses stdin and stdout, as it would behind ssh. */
export function senderArguments(transport: Transport): string[] {
  // The letters after -e are the capability flags that every client since rsync 3.2 sends.
  const server = ["--server", "--sender", "-e.iLsfxCIvu"];
  return [...server, ...optionsFor(transport, `/work/${changesFile}`), ".", "/data/"];
}

const blockBytesMin = 1024;
/** The largest block that rsync takes. */
const blockBytesMax = 128 * 1024;
/** The sender keeps some 40 bytes for each block of a file. */
const blocksMax = 1024 * 1024;

/**
 * The block size for rsync's delta transfer. A changed block is sent whole, and costs a match search at every byte.
 * rsync's default for a 1 GB file is 32 KiB, far more than a database changes in one place.
 */
export function blockBytesFor(largestFileBytes: number): number {
  const fitting = 2 ** Math.ceil(Math.log2(largestFileBytes / blocksMax));
  return Math.min(Math.max(fitting, blockBytesMin), blockBytesMax);
}

/** A summary of the files whose content a pass compares. */
export interface ComparedFiles {
  readonly largestBytes: number;
  readonly haveHoles: boolean;
}

/**
 * The receiver's rules for extended attributes, which rsync passes on to the sender. The sender must have none of its
 * own: a receiver without these rules keeps an ACL on XFS only if it gets the alias too.
 */
export function attributeFilters(target: FileSystem): string[] {
  // "-x" neither copies an attribute nor removes it from the copy. "-xs" applies only to the sender, and so removes it.
  const rules = [
    "-x system.*", // rsync's default, which any other rule disables. --acls copies the ACLs.
    ...xfsAclAliases.map((name) => `${target === "xfs" ? "-x" : "-xs"} ${name}`),
    ...(target === "btrfs" ? [] : ["-x btrfs.*"]),
  ];
  return rules.map((rule) => `--filter=${rule}`);
}

/** The arguments of the rsync that writes /data. Its "remote shell" only relays to the descriptors 3 and 4. */
export function receiverArguments(
  transport: Transport,
  compared: ComparedFiles | undefined,
): string[] {
  const client = ["--rsh=sh -c 'exec 5<&0; cat <&5 >&4 & exec cat <&3'", "--blocking-io"];
  const progress = ["--info=progress2", "--no-human-readable", "--outbuf=N"];
  const paths = ["source:/data/", "/data/"];
  const options = optionsFor(transport, `:/work/${changesFile}`);
  if (compared !== undefined && transport === "remote") {
    options.push(`--block-size=${blockBytesFor(compared.largestBytes)}`);
  }
  // Scanning for zeros doubles the time for a large file with few changes.
  if (compared?.haveHoles === false) options.push("--no-sparse");
  return [...client, ...progress, ...options, ...paths];
}
