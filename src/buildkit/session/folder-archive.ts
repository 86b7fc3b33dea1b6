import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import tar from "tar-stream";
import type { ClientFolder, Entry } from "./client-folder.ts";

/** Small files are fetched together, to save round trips. Clients queue at most 128 requests. */
const batchFilesMax = 128;
const batchBytesMax = 4 * 1024 * 1024;

/**
 * Streams a folder of the client as a tar archive in which all files belong to root, and then closes the folder. The
 * builder unpacks it with the same checks as any other context.
 */
export function folderArchive(folder: ClientFolder): Readable {
  const pack = tar.pack();
  pack.once("close", () => folder.close());
  addEntries(folder, pack).then(
    () => pack.finalize(),
    (error: Error) => pack.destroy(error),
  );
  return Readable.from(
    pack.on("error", () => {}),
    { objectMode: false },
  ).once("close", () => pack.destroy());
}

async function addEntries(folder: ClientFolder, pack: tar.Pack): Promise<void> {
  for (const batch of batches(await folder.list())) {
    const contents = await folder.readWhole(batch.filter(({ size }) => size > 0 && !isLarge(size)));
    for (const entry of batch) {
      const { index, mtimeMs, ...fields } = entry;
      const header = { ...fields, mtime: new Date(mtimeMs) };
      if (isLarge(entry.size)) {
        await pipeline(folder.readParts(entry), pack.entry(header));
        continue;
      }
      // The callback waits while the reader of the archive is behind.
      await new Promise<void>((resolve, reject) => {
        const content = contents.get(index) ?? Buffer.alloc(0);
        pack
          .entry(header, content, (error) => (error ? reject(error) : resolve()))
          .on("error", reject);
      });
    }
  }
}

function isLarge(size: number): boolean {
  return size > batchBytesMax;
}

function* batches(entries: readonly Entry[]): Generator<Entry[]> {
  let batch: Entry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    batch.push(entry);
    bytes += entry.size;
    if (batch.length < batchFilesMax && bytes < batchBytesMax) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  yield batch;
}
