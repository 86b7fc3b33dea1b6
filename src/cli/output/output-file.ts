import { lstat, writeFile } from "node:fs/promises";
import { writeFileAtomic } from "../../base/atomic-file.ts";

/** Writes the file that a flag names. A pipe, device or link, such as /dev/stdout, is written to and not replaced. */
export async function writeOutputFile(
  path: string,
  data: AsyncIterable<Uint8Array>,
): Promise<void> {
  const before = await lstat(path).catch(() => undefined);
  if (before === undefined || before.isFile()) await writeFileAtomic(path, data, before?.mode);
  else await writeFile(path, data);
}
