import { changesFile } from "./listing.ts";

// Each side builds its own arguments from these lists. None comes from the other node.

/** Where the two sides are. Only within a node can both read `changesFile`. */
export type Transport = "remote" | "local" | "local-changes";

export function transportOf(isRemote: boolean, changesFolder: string | undefined): Transport {
  if (isRemote) return "remote";
  return changesFolder === undefined ? "local" : "local-changes";
}

const shared = [
  ...["--archive", "--hard-links", "--acls", "--xattrs", "--sparse", "--numeric-ids"],
  // A large file is patched and not written again. `listing.ts` makes that safe for hard links.
  ...["--inplace", "--no-whole-file"],
];

// The other kinds of deletion hold the names of all files in memory.
const wholeTree = ["--delete-during"];

// Without compression, holes travel as zeros.
const compression = ["--compress", "--compress-level=1"];

/** `changesPath` is the list of changes as the rsync at hand names it. */
function optionsFor(transport: Transport, changesPath: string): string[] {
  if (transport === "local-changes") return [...shared, "--from0", `--files-from=${changesPath}`];
  return [...shared, ...wholeTree, ...(transport === "remote" ? compression : [])];
}

/** The arguments of the rsync that reads /data. It speaks on its standard streams, as it would behind ssh. */
export function senderArguments(transport: Transport): string[] {
  // The letters are the abilities that every client since rsync 3.2 announces.
  const server = ["--server", "--sender", "-e.iLsfxCIvu"];
  return [...server, ...optionsFor(transport, `/work/${changesFile}`), ".", "/data/"];
}

const blockBytesMin = 1024;
/** The largest block that rsync takes. */
const blockBytesMax = 128 * 1024;
/** The sender keeps some 40 bytes for each block of a file. */
const blocksMax = 1024 * 1024;

/**
 * Pure: the size of the blocks that rsync compares. It sends a changed block whole, and searches for a match at each of
 * its bytes. Its own choice for a table of 1 GB is 32 KiB, which is far more than a database changes in one place.
 */
export function blockBytesFor(largestFileBytes: number): number {
  const fitting = 2 ** Math.ceil(Math.log2(largestFileBytes / blocksMax));
  return Math.min(Math.max(fitting, blockBytesMin), blockBytesMax);
}

/** The files whose content a pass compares. */
export interface Compared {
  readonly largestBytes: number;
  readonly haveHoles: boolean;
}

/** The arguments of the rsync that writes /data. Its "remote shell" only relays to the descriptors 3 and 4. */
export function receiverArguments(transport: Transport, compared: Compared | undefined): string[] {
  const client = ["--rsh=sh -c 'exec 5<&0; cat <&5 >&4 & exec cat <&3'", "--blocking-io"];
  const progress = ["--info=progress2", "--no-human-readable", "--outbuf=N"];
  const paths = ["source:/data/", "/data/"];
  const options = optionsFor(transport, `:/work/${changesFile}`);
  if (compared !== undefined && transport === "remote") {
    options.push(`--block-size=${blockBytesFor(compared.largestBytes)}`);
  }
  // The search for zeros doubles the time that a large file with few changes takes.
  if (compared?.haveHoles === false) options.push("--no-sparse");
  return [...client, ...progress, ...options, ...paths];
}
