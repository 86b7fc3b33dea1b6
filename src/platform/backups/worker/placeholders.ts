import { createReadStream, existsSync } from "node:fs";
import { link, statfs, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { lastListingFile, pinnedFile } from "../../storage/worker/rsync/listing.ts";
import { foldersIn, runInCopy } from "./scratch.ts";

// After a backup, each file in its scratch copy becomes a placeholder: an empty sparse file with the same inode, size
// and mtime. In the next backup, rsync skips the file and restic takes its content from the parent snapshot.
//
// Each placeholder has one more hard link, its pin, in the work folder. An rsync pass unlinks a changed file that has
// several links, and the pin prevents reuse of its inode number. So a changed file always gets an inode that is not in
// the parent snapshot, and restic reads it even if its size and mtime are unchanged.

/** The unit of `find`'s block counts. */
export const blockBytes = 512;

/** How many files are turned into placeholders at a time. */
const batchSizeMax = 20_000;

/** The file in the work folder with the volume's listing records whose content the parent snapshot is proven to have. */
export const confirmedFile = "confirmed";

/** A shell filter that adds up the numbers in its input. They are counted first, because a shell loop is slow. */
export const printSumOfBlocks = `sort -S 8M | uniq -c | {
  sum=0
  while read -r count blocks; do sum=$((sum + count * blocks)); done
  echo "$sum"
}`;

/** Writes the records "INODE SIZE PATH" of the copy's regular files to `files`, and enters the work folder. */
const listFiles = `
find /data -type f -printf '%i %s ./%P\\0' > /work/files
cd /work
sort -z -S 8M -o files files
`;

const listPins = `
mkdir -p /work/pins
find /work/pins -type f -printf '%f\\0' > /work/${pinnedFile}
sort -z -S 8M -o /work/${pinnedFile} /work/${pinnedFile}
`;

/** Prints the pins of the placeholders that rsync wrote to. Fewer than 10 blocks may be just extended attributes. */
const findWrittenPins = `find /work/pins -type f -printf '%b %p\\0' | sed -zEn 's/^[0-9]{2,} //p'`;

// Prints the number of placeholders, then the volume's block count. File blocks are taken from the source listing,
// because placeholders occupy none.
const measureScript = `
${listFiles}
touch ${pinnedFile}
join -z -t ' ' files ${pinnedFile} | tr -cd '\\0' | wc -c
sed -zEn 's/^[0-9]+[+]([0-9]+:[0-9]+):.*/\\1/p' ${lastListingFile} | sort -zu -S 8M -o files
{ cut -z -d : -f 1 files | tr '\\0' '\\n'; find /data ! -type f -printf '%b\\n'; } | ${printSumOfBlocks}
`;

// Removes the pins of files that were replaced or written to, and lists the unpinned files. Keeps only the listing
// records that the final pass also saw, since only those prove that the snapshot has the file's content.
const chooseUploadedScript = `
mkdir -p /work/pins
find /work/pins -type f -links 1 -delete
${findWrittenPins} | xargs -0r rm
${listPins}
${listFiles}
join -z -t ' ' -v 1 files ${pinnedFile} > chosen
comm -z -12 "known-$1" ${lastListingFile} > ${confirmedFile}
`;

// The mtimes are saved in `times`, because Node cannot set nanoseconds.
const emptyBatchScript = `
mkdir /work/times
xargs -0r cp --parents --attributes-only --preserve=timestamps -t /work/times < /work/batch
xargs -0r truncate -s 0 < /work/batch
`;

const restoreTimesScript = `
cp -RT --attributes-only --preserve=timestamps /work/times /data
rm -rf /work/times
`;

/** Leaves only what a baseline consists of in the work folder, and has the next pass start from its records. */
const resetWorkFolder = `
cd /work
find . -mindepth 1 -maxdepth 1 ! -name pins ! -name ${pinnedFile} ! -name ${confirmedFile} -exec rm -rf {} +
ln ${confirmedFile} "known-$1"
`;

const finishScript = `
${listPins}
${resetWorkFolder}
`;

// The pins stay, because the parent snapshot still has their inodes. Content is freed first, as the disk may be full.
const revertScript = `
find . -type f -links 1 -delete
mkdir -p /work/pins
${findWrittenPins} | xargs -0r truncate -s 0
touch /work/${pinnedFile} /work/${confirmedFile}
${resetWorkFolder}
${listFiles}
join -z -t ' ' -v 1 files ${pinnedFile} | cut -z -d ' ' -f 3- | (cd /data; xargs -0r rm)
rm files
`;

/** After the final pass: counts the placeholders in a scratch copy, and the disk usage of the source volume. */
export async function measureCopy(
  folder: string,
  signal: AbortSignal,
): Promise<{ placeholders: number; diskBytes: number }> {
  const [placeholders, blocks] = (await runInCopy(folder, measureScript, signal)).split("\n");
  return { placeholders: Number(placeholders), diskBytes: Number(blocks) * blockBytes };
}

/** Frees the content of a scratch copy that restic has saved. After a failure, the copy must be removed. */
export async function replaceWithPlaceholders(folder: string, signal: AbortSignal): Promise<void> {
  await runInCopy(folder, chooseUploadedScript, signal);
  await createPlaceholders(folder, signal);
}

/** Turns the files in the work folder's list `chosen`, with records "INODE SIZE PATH", into placeholders of that size. */
export async function createPlaceholders(folder: string, signal: AbortSignal): Promise<void> {
  // Each file of a batch takes a second inode meanwhile. Btrfs has no fixed number of inodes, and reports none.
  const { files, ffree } = await statfs(folder);
  const batchSize = files === 0 ? batchSizeMax : Math.min(Math.ceil(ffree / 20), batchSizeMax);
  let batch: string[] = [];
  for await (const record of recordsOf(join(foldersIn(folder).workFolder, "chosen"))) {
    if (batch.push(record) < batchSize) continue;
    await createBatch(folder, batch, signal);
    batch = [];
  }
  if (batch.length > 0) await createBatch(folder, batch, signal);
  await runInCopy(folder, finishScript, signal);
}

async function createBatch(
  folder: string,
  records: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { to, workFolder } = foldersIn(folder);
  const files = records.map((record) => {
    const [inode = "", size, ...words] = record.split(" ");
    return { pin: join(workFolder, "pins", inode), size: Number(size), name: words.join(" ") };
  });
  await writeFile(
    join(workFolder, "batch"),
    files.map(({ name }) => `${name}\0`).join(""),
    "latin1",
  );
  await runInCopy(folder, emptyBatchScript, signal);
  for (const { pin, size, name } of files) {
    signal.throwIfAborted();
    // Safe from symlinks: the paths are from a `find` in the copy, which no container can access.
    const path = Buffer.concat([Buffer.from(`${to}/`), Buffer.from(name, "latin1")]);
    if (!existsSync(pin)) await link(path, pin); // It exists for another name of a hard-linked file.
    if (size > 0) await truncate(pin, size);
  }
  await runInCopy(folder, restoreTimesScript, signal);
}

/** Undoes the passes of a backup that did not finish, so that its scratch copy is a baseline again. */
export async function revertToPlaceholders(folder: string, signal: AbortSignal): Promise<void> {
  await runInCopy(folder, revertScript, signal);
}

// File names need not be UTF-8, and Latin-1 preserves every byte.
async function* recordsOf(file: string): AsyncGenerator<string> {
  let rest = "";
  for await (const chunk of createReadStream(file, "latin1")) {
    const records = `${rest}${chunk}`.split("\0");
    rest = records.pop() ?? "";
    yield* records;
  }
}
