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

/** The arguments of the rsync that writes /data. Its "remote shell" only relays to the descriptors 3 and 4. */
export function receiverArguments(transport: Transport): string[] {
  const client = ["--rsh=sh -c 'exec 5<&0; cat <&5 >&4 & exec cat <&3'", "--blocking-io"];
  const progress = ["--info=progress2", "--no-human-readable", "--outbuf=N"];
  const paths = ["source:/data/", "/data/"];
  return [...client, ...progress, ...optionsFor(transport, `:/work/${changesFile}`), ...paths];
}
