// rsync skips a file whose size and time of modification are the same, and so misses some changes. Each pass therefore
// begins with a listing of the source's files, as records "SIZE:INODE:CTIME PATH". No program can set the ctime, and the
// inode shows that a folder above the file was exchanged. The target makes rsync compare the content of each file whose
// record is new. The listings lie on the target's disk, since the source's may be full.

/**
 * Prints the listing of /data; $1 is "live" while programs may write there.
 *
 * A record counts for later passes only if every later write will change it. That excludes a file that was changed just
 * now, because its times are coarse. A write through mmap changes the times only if the page was clean, which `sync`
 * ensures, and never in a file system in memory.
 */
export const listScript = `
recent=$(($(date +%s) - 2))
case $(stat -f -c %T .) in tmpfs | ramfs) recent=0 ;; esac
[ "$1" != live ] || sync -f .
find . -type f \\( -newerct "@$recent" -printf '%s:recent %p\\0' -o -printf '%s:%i:%C@ %p\\0' \\) || [ "$1" = live ]
`;

/**
 * Reads a listing, marks the files of /data that may differ from the source's, and prints the new records' sizes to stderr.
 * $1 is as above. $2 is the id of this boot: after a power failure, files may lack data that their times promise.
 *
 * The mark is a time that no real file has, so it outlasts an interrupted pass. A file with several names loses this one
 * instead: they may be separate files by now, which rsync would write into one.
 */
export const markScript = `
cd /work
touch "known-$2"
sort -z -S 8M -o listing
comm -z -13 "known-$2" listing > new
cut -z -d ' ' -f 2- new > paths
(cd /data; xargs -0r realpath -zqe -- < /work/paths || [ $? = 123 ]) > found
sed -zn '\\,^/data/,p' found > paths
sort -zu -S 8M -o paths paths
xargs -0r sh -c 'find "$@" -maxdepth 0 -type f \\( -links +1 -delete -o -exec touch -md @123456789 {} + \\)' sh < paths
if [ "$1" = live ]; then
  sed -z '/^[0-9]*:recent /d' listing > kept
  mv kept "known-$2"
fi
cut -z -d : -f 1 new | tr '\\0' '\\n' >&2
rm -f listing new paths found sort*
`;
