import { printSuspects, printTwins } from "./swapped-folders.ts";

// rsync skips a file whose size and mtime are unchanged, and so misses some changes. Each pass therefore starts with a
// listing of the source, as records "SIZE:INODE:CTIME=SIGNATURE PATH". SIZE is "BYTES+BLOCKS", and is empty except for
// regular files. The ctime cannot be forged, and the inode reveals that a parent folder was swapped. The destination
// forces rsync to compare the content of every file with a new record. Listings are stored on the destination, since
// the source's disk may be full.

/**
 * Makes `find` print "SIGNATURE PATH". The signature (type, links, size, mtime) is the same for an entry and its copy.
 */
const printSignature = `\\( -type d -printf 'd:%T@ %p\\0' -o -printf '%y:%n:%s:%T@ %p\\0' \\)`;

const withoutRecent = "sed -z '/^[0-9+]*:[0-9]*:recent /d'";

/** Gives all hard-linked files the same count in their signatures, so that a placeholder's pin makes no difference. */
const withoutLinkCounts = "sed -zE 's/^f:([3-9]|[0-9]{2,}):/f:2:/'";

/** rsync holds a file list in memory, so with more changes than this it walks the whole tree instead. */
export const changesMax = 20_000;

/** The file in the work folder that lists the entries for rsync to check. If it is missing, rsync checks everything. */
export const changesFile = "changes";

/** The file in the work folder with the source's listing from the last pass, which ran without writers. */
export const lastListingFile = "last-listing";

/** The file in the work folder with the records that the last listing has added. */
export const newRecordsFile = "new";

/** Lists the inodes of a backup's placeholder files, whose extra hard link is ignored. Sorted, in the work folder. */
export const pinnedFile = "pinned";

/** For how long after a change `listScript` may mark a file as "recent". */
export const recentMsMax = 3_000;

/**
 * Prints the listing of /data. $1 is "live" if programs may be writing there.
 *
 * Later passes may only trust a record if any later write is certain to change it. Others are marked "recent":
 * - Files that were just changed, because timestamps are coarse.
 * - All files on tmpfs or ramfs, where writes through mmap never update timestamps.
 * - All files if `sync` fails, because a write through mmap only updates timestamps if the page was clean.
 */
export const listScript = `
recent=$(($(date +%s) - 2))
case $(stat -f -c %T .) in tmpfs | ramfs) recent=0 ;; esac
[ "$1" != live ] || sync -f . 2> /dev/null || recent=0
find . \\( -type f -printf %s+%b -o -true \\) \\
  \\( -newerct "@$recent" -printf ':%i:recent %p\\0' -o -printf ':%i:%C@=' ${printSignature} \\) || [ "$1" = live ]
`;

/** Records the signatures of all entries in the destination (/data). The next pass consumes this inventory. */
export const inventoryScript = `
find . -printf '%i ' ${printSignature} > /work/entries
cd /work
touch ${pinnedFile}
sort -z -S 8M -o entries entries
join -z -t ' ' entries ${pinnedFile} | sed -z 's/^[0-9]* //; s/^f:2:/f:1:/' | ${withoutLinkCounts} > signatures
join -z -t ' ' -v 1 entries ${pinnedFile} | cut -z -d ' ' -f 2- | ${withoutLinkCounts} >> signatures
sort -z -S 8M -o signatures signatures
rm entries
mv signatures inventory
`;

// Compares the source's signatures with the destination's inventory (`copied`). Entries that differ are added to `new`,
// and entries that the source lacks are deleted. An unchanged record does not prove that the entry was copied: its
// folder may have been moved away while rsync ran.
const compareWithInventory = `
${withoutRecent} listing | cut -z -d = -f 2- | ${withoutLinkCounts} | sort -z -S 8M -o signatures
comm -z -23 signatures copied | sed -z 's/^f/0+0:f/; t; s/^/:/' >> new
cut -z -d ' ' -f 2- new | sort -zu -S 8M -o changed
comm -z -13 signatures copied | cut -z -d ' ' -f 2- | sort -z -S 8M | comm -z -23 - changed > gone
(cd /data; xargs -0r rm -rf -- < /work/gone)
`;

// Writes `changesFile`, with `gone` reused as a temporary file. Adds all hard-linked names, since rsync only links the
// names that it is given. Listing "." would make rsync read the whole top folder, and any other name implies it, so the
// last entry is listed instead.
const writeChanges = `
{ grep -zaE '^[^d]:([2-9]|[0-9]{2,}):' signatures || :; tail -zn 1 signatures; } | cut -z -d ' ' -f 2- >> changed
sed -z 's,^/data,.,' paths | sort -zu -S 8M - changed | sed -z '1{$!{/^\\.$/d}}' > gone
[ "$(tr -cd '\\0' < gone | wc -c)" -gt ${changesMax} ] || mv gone ${changesFile}
`;

// Databases rename old log segments on shutdown, and rsync would resend them. So renames of files of 1 MB or more are
// detected by inode and replayed on the destination. A wrong guess is harmless, since the record is new and the content
// is compared anyway. `ln` never overwrites, and cannot leave /data.
const followRenames = `
large() { sed -zEn 's/^[0-9]{7,}[+][0-9]+:([0-9]+):[^ ]* /\\1 /p' "$1" | sort -z -S 8M; }
large listing > paths
large "known-$2" | comm -z -23 - paths | sed -z 's,$,//,' > gone
large new | join -z -t ' ' --nocheck-order gone - | sed -z 's,^[0-9]* ,,; s,// ,\\x00,' > changed
(cd /data; xargs -0r -n 2 sh -c 'ln -T "$1" "$2" && rm "$1" || :' sh < /work/changed 2> /dev/null)
`;

// A renamed folder gives a hard-linked file a new name without changing its ctime. rsync would link that name to the
// placeholder of another, and restic would save zeros. So if one name of a file is new, all its names count as new.
const addLinkedNames = `
sed -zEn 's/^[0-9+]+:([0-9]+):[^ =]*=f:([2-9]|[0-9]{2,}):.*/\\1/p' new | sort -zu -S 8M -o found
if [ -s found ]; then
  sed -zEn 's/^[0-9+]+:([0-9]+):.*/\\1 &/p' listing | sort -z -S 8M | join -z -t ' ' - found | cut -z -d ' ' -f 2- > paths
  sort -zu -S 8M -o new new paths
fi
`;

// `twins` has those that the previous pass has copied.
const addSuspects = `
${printSuspects("twins", "new")} | comm -z -12 - listing > paths
sort -zu -S 8M -o new new paths
`;

const recordTwins = `
if grep -zaq '^[0-9]' new; then ${printTwins("listing")} > paths; else : > paths; fi
sort -z -S 8M new | comm -z -12 - paths > found
mv found twins
`;

/** A size that `markScript` prints; undefined for another line. */
export function parseSize(line: string): { bytes: number; hasHoles: boolean } | undefined {
  const [, bytes, blocks] = /^(\d+)\+(\d+)$/.exec(line) ?? [];
  if (bytes === undefined) return undefined;
  return { bytes: Number(bytes), hasHoles: Number(blocks) * 512 < Number(bytes) };
}

/**
 * Reads a source listing from stdin, marks the files in /data that may differ, and prints the sizes of new records to
 * stderr. $1 is "live" or "last". $2 is the boot id: after a power failure, files may have the right mtime but not the
 * data, so earlier records are not trusted.
 *
 * A file is marked with a bogus mtime, which survives an interrupted pass. A hard-linked file is unlinked instead: its
 * names may be separate files on the source by now, and rsync would write them all into one inode.
 *
 * If an inventory exists, the script also removes entries that the source no longer has, and writes `changesFile`.
 */
export const markScript = `
cd /work
rm -f ${changesFile} copied
[ ! -e inventory ] || mv inventory copied
touch "known-$2"
sort -z -S 8M -o listing
comm -z -13 "known-$2" listing > new
if [ -s twins ]; then ${addSuspects} fi
if [ -s ${pinnedFile} ]; then ${addLinkedNames} fi
if [ -e copied ]; then ${compareWithInventory} else ${followRenames} fi
sed -z '/^:/d' new | cut -z -d ' ' -f 2- > paths
(cd /data; xargs -0r realpath -zqe -- < /work/paths || [ $? = 123 ]) > found
sed -zn '\\,^/data/,p' found > paths
sort -zu -S 8M -o paths paths
xargs -0r sh -c 'find "$@" -maxdepth 0 -type f \\( -links +1 -delete -o -exec touch -md @123456789 {} + \\)' sh < paths
if [ -e copied ]; then ${writeChanges} fi
if [ "$1" = live ]; then
  ${recordTwins}
  ${withoutRecent} listing > settled
  mv settled "known-$2"
else
  mv listing ${lastListingFile}
fi
cut -z -d : -f 1 new | tr '\\0' '\\n' >&2
rm -f listing paths found copied signatures changed gone sort*
`;
