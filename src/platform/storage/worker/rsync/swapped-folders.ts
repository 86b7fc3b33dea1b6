// A file's record does not change if its folder is swapped with another and swapped back. Meanwhile, a program that
// copies by path may have read the other folder's file of that name. If the two differ in size or mtime, the next pass
// notices. Otherwise only their inodes tell them apart, and no copy shows which inode was read. So such "twins" are
// compared again if a folder above them may have been renamed. The scripts here take records as `listScript` prints them.

const sortByKey = "sort -z -S 8M -t ' ' -k 1,1";

/** Prints the records of the listing `file` whose name and size also belong to another inode. */
export function printTwins(file: string): string {
  // The key "SIZE/NAME" has each space as a slash, so that `join` can use it.
  return `{
  sed -zn '/^[0-9]/{h; s,+.*/,/,; y, ,/,; G; s,\\x00, ,; p}' ${file} | ${sortByKey} -o keyed
  cut -z -d ' ' -f 1,2 keyed | sed -zE 's, [^:]*:([0-9]+):.*, \\1,' | sort -zu -S 8M | cut -z -d ' ' -f 1 | uniq -zd |
    ${sortByKey} | join -z -t ' ' - keyed | cut -z -d ' ' -f 2- | sort -z -S 8M
  rm keyed
}`;
}

/**
 * Prints the records in `twins` that are below a folder which may have been renamed, by the `changed` records. A rename
 * changes the ctimes of both the folder and its parent. A line break in a name only makes more records match.
 */
export function printSuspects(twins: string, changed: string): string {
  return `{
  sed -zn '/^:/s,^[^ ]* ,,p' ${changed} > folders
  sed -z 's, ,//,g' folders | sort -z -S 8M -o parents
  sed -zn '\\,/,{h; s,/[^/]*$,,; s, ,//,g; G; s,\\x00, ,; p}' folders | ${sortByKey} | join -z -t ' ' parents - |
    sed -z 's,^[^ ]*,,; s,$,/,' | tr '\\0' '\\n' > renamed
  grep -zaFf renamed ${twins} || [ $? = 1 ]
  rm folders parents renamed
}`;
}
