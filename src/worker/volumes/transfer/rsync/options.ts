// Each side builds its own arguments from these lists. None comes from the other node.

const shared = [
  ...["--archive", "--hard-links", "--acls", "--xattrs", "--sparse", "--numeric-ids"],
  // A large file is patched and not written again. `listing.ts` makes that safe for hard links.
  ...["--inplace", "--no-whole-file"],
  // The other kinds of deletion hold the names of all files in memory.
  "--delete-during",
];

// Without compression, holes travel as zeros.
const compression = ["--compress", "--compress-level=1"];

/** The arguments of the rsync that reads /data. It speaks on its standard streams, as it would behind ssh. */
export function senderArguments(isRemote: boolean): string[] {
  // The letters are the abilities that every client since rsync 3.2 announces.
  const server = ["--server", "--sender", "-e.iLsfxCIvu"];
  return [...server, ...shared, ...(isRemote ? compression : []), ".", "/data/"];
}

/** The arguments of the rsync that writes /data. Its "remote shell" only relays to the descriptors 3 and 4. */
export function receiverArguments(isRemote: boolean): string[] {
  const client = ["--rsh=sh -c 'exec 5<&0; cat <&5 >&4 & exec cat <&3'", "--blocking-io"];
  const progress = ["--info=progress2", "--no-human-readable", "--outbuf=N"];
  const paths = ["source:/data/", "/data/"];
  return [...client, ...progress, ...shared, ...(isRemote ? compression : []), ...paths];
}
