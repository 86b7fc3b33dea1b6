// rsync skips a file whose size and time of modification are the same, and so misses some changes. Each pass therefore
// begins with a listing of the source, as records "SIZE:INODE:CTIME=SIGNATURE PATH". Only regular files have a SIZE, which is
// "BYTES+BLOCKS". No program can set the ctime, and the inode shows that a folder above the file was exchanged. The target
// makes rsync compare the content of each file whose record is new. The listings lie on the target's disk, since the
// source's may be full.

/** Makes `find` print "SIGNATURE PATH". The signature is what an entry shares with its copy: type, links, size and time. */
const printSignature = `\\( -type d -printf 'd:%T@ %p\\0' -o -printf '%y:%n:%s:%T@ %p\\0' \\)`;

const withoutRecent = "sed -z '/^[0-9+]*:[0-9]*:recent /d'";

/** rsync holds a list of names in memory, so with more changes it walks through the whole tree instead. */
const changesMax = 20_000;

/** The file in the work folder that names all entries which rsync must look at. Without it, that is every entry. */
export const changesFile = "changes";

/** The file in the work folder with the source's listing from the last pass, which ran without writers. */
export const lastListingFile = "last-listing";

/** The file in the work folder with the sorted inodes of a backup's placeholders. Their second link does not count. */
export const pinnedFile = "pinned";

/**
 * Prints the listing of /data; $1 is "live" while programs may write there.
 *
 * Later passes may trust a record only if every later write will change it. That excludes a file that was changed just
 * now, because its times are coarse. A write through mmap changes the times only if the page was clean, which `sync`
 * ensures, and never in a file system in memory. On a disk that cannot be synced any more, no record is trusted.
 */
export const listScript = `
recent=$(($(date +%s) - 2))
case $(stat -f -c %T .) in tmpfs | ramfs) recent=0 ;; esac
[ "$1" != live ] || sync -f . 2> /dev/null || recent=0
find . \\( -type f -printf %s+%b -o -true \\) \\
  \\( -newerct "@$recent" -printf ':%i:recent %p\\0' -o -printf ':%i:%C@=' ${printSignature} \\) || [ "$1" = live ]
`;

/** Records the signatures of all entries of the copy in /data. The next pass uses this inventory up. */
export const inventoryScript = `
find . -printf '%i ' ${printSignature} > /work/entries
cd /work
touch ${pinnedFile}
sort -z -S 8M -o entries entries
join -z -t ' ' entries ${pinnedFile} | sed -z 's/^[0-9]* //; s/^f:2:/f:1:/' > signatures
join -z -t ' ' -v 1 entries ${pinnedFile} | cut -z -d ' ' -f 2- >> signatures
sort -z -S 8M -o signatures signatures
rm entries
mv signatures inventory
`;

// An unchanged record does not prove that the copy has the entry: its folder may have been elsewhere while rsync came by.
const compareWithInventory = `
${withoutRecent} listing | cut -z -d = -f 2- | sort -z -S 8M -o signatures
comm -z -23 signatures copied | sed -z 's/^f/0+0:f/; t; s/^/:/' >> new
cut -z -d ' ' -f 2- new | sort -zu -S 8M -o changed
comm -z -13 signatures copied | cut -z -d ' ' -f 2- | sort -z -S 8M | comm -z -23 - changed > gone
(cd /data; xargs -0r rm -rf -- < /work/gone)
`;

// rsync links only those names of a file that it is given. The name "." would make it read the whole top folder, and any
// other name implies it, so the last entry is listed instead.
const writeChanges = `
{ grep -zaE '^[^d]:([2-9]|[0-9]{2,}):' signatures || :; tail -zn 1 signatures; } | cut -z -d ' ' -f 2- >> changed
sed -z 's,^/data,.,' paths | sort -zu -S 8M - changed | sed -z '1{$!{/^\\.$/d}}' > gone
[ "$(tr -cd '\\0' < gone | wc -c)" -gt ${changesMax} ] || mv gone ${changesFile}
`;

// A database renames its spent logs when it stops, and rsync would send them again. So the copy of a file of 1 MB or more
// gets the new name of its inode. That is only a guess, since its record is new. `ln` replaces nothing, and stays in /data.
const followRenames = `
large() { sed -zEn 's/^[0-9]{7,}[+][0-9]+:([0-9]+):[^ ]* /\\1 /p' "$1" | sort -z -S 8M; }
large listing > paths
large "known-$2" | comm -z -23 - paths | sed -z 's,$,//,' > gone
large new | join -z -t ' ' --nocheck-order gone - | sed -z 's,^[0-9]* ,,; s,// ,\\x00,' > changed
(cd /data; xargs -0r -n 2 sh -c 'ln -T "$1" "$2" && rm "$1" || :' sh < /work/changed 2> /dev/null)
`;

/** Pure: a size that `markScript` prints; undefined for another line. */
export function parseSize(line: string): { bytes: number; hasHoles: boolean } | undefined {
  const [, bytes, blocks] = /^(\d+)\+(\d+)$/.exec(line) ?? [];
  if (bytes === undefined) return undefined;
  return { bytes: Number(bytes), hasHoles: Number(blocks) * 512 < Number(bytes) };
}

/**
 * Reads a listing, marks the files of /data that may differ from the source's, and prints the new records' sizes to stderr.
 * $1 is as above. $2 is the id of this boot: after a power failure, files may lack data that their times promise.
 *
 * The mark is an mtime that no real file has, so it outlasts an interrupted pass. A file with several names loses this one
 * instead: they may be separate files by now, which rsync would write into one.
 *
 * After an inventory, it also removes what the source no longer has, and writes `changesFile`.
 */
export const markScript = `
cd /work
rm -f ${changesFile} copied
[ ! -e inventory ] || mv inventory copied
touch "known-$2"
sort -z -S 8M -o listing
comm -z -13 "known-$2" listing > new
if [ -e copied ]; then ${compareWithInventory} else ${followRenames} fi
sed -z '/^:/d' new | cut -z -d ' ' -f 2- > paths
(cd /data; xargs -0r realpath -zqe -- < /work/paths || [ $? = 123 ]) > found
sed -zn '\\,^/data/,p' found > paths
sort -zu -S 8M -o paths paths
xargs -0r sh -c 'find "$@" -maxdepth 0 -type f \\( -links +1 -delete -o -exec touch -md @123456789 {} + \\)' sh < paths
if [ -e copied ]; then ${writeChanges} fi
if [ "$1" = live ]; then
  ${withoutRecent} listing > settled
  mv settled "known-$2"
else
  mv listing ${lastListingFile}
fi
cut -z -d : -f 1 new | tr '\\0' '\\n' >&2
rm -f listing new paths found copied signatures changed gone sort*
`;
