import { constants } from "node:fs";
import { open } from "node:fs/promises";
import { failedPrecondition } from "../../../../base/errors.ts";
import { encodePath } from "../../../../base/tar/file-names.ts";
import { readTar } from "../../../../base/tar/read-tar.ts";
import { type Entry, quotePath, splitLine } from "../../../storage/worker/manifest/entry.ts";
import { linesOf } from "../../../storage/worker/manifest/lines.ts";
import { manifestOf } from "../../../storage/worker/manifest/manifest-thread.ts";

/**
 * Whether each regular file of a folder that nothing writes to has the bytes of its counterpart in restic's tar archive.
 * Both list their files in the same order. It stops at the first difference, and throws if the archive has other files.
 */
export async function hasSameContents(
  folder: string,
  archive: AsyncIterable<Buffer>,
  signal: AbortSignal,
): Promise<boolean> {
  const saved = filesOf(archive);
  for await (const line of linesOf(manifestOf(folder, signal))) {
    const [path, mode, , , size] = JSON.parse(splitLine(line)[0]) as Entry;
    if ((mode & constants.S_IFMT) !== constants.S_IFREG || size === 0) continue;
    const { value: entry } = await saved.next();
    const location = Buffer.concat([Buffer.from(`${folder}/`), Buffer.from(path, "latin1")]);
    const name = encodePath(entry?.header.name ?? "").toString("latin1");
    if (!entry || entry.header.size !== size || !name.endsWith(`/${path}`))
      throw failedPrecondition(`the backup's archive does not have ${quotePath(path)}`);
    if (!(await hasContent(location, entry.content))) return false;
  }
  if (!(await saved.next()).done) throw failedPrecondition("the backup's archive has more files");
  return true;
}

// Empty files have no content to compare, and restic 0.14 writes named pipes as such.
async function* filesOf(archive: AsyncIterable<Buffer>) {
  for await (const entry of readTar(archive))
    if (entry.header.type === "file" && entry.header.size > 0) yield entry;
}

async function hasContent(location: Buffer, content: AsyncIterable<Buffer>): Promise<boolean> {
  await using file = await open(location, constants.O_RDONLY | constants.O_NOFOLLOW);
  for await (const chunk of content) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(chunk.length));
    if (!chunk.equals(buffer.subarray(0, bytesRead))) return false;
  }
  return true;
}
