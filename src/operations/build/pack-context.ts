import { createReadStream } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import tar from "tar-stream";
import { sentDockerfile } from "../../api/wire/build.ts";
import { contextEntries, type LocalContext, unreadableContextError } from "./context-files.ts";

/** Streams a whole context as a tar archive, for daemons that do not cache contexts. All files are owned by root. */
export function packContext(context: LocalContext, dockerfile: Buffer): Readable {
  const pack = tar.pack();
  pack.entry({ name: sentDockerfile }, dockerfile);
  addEntries(pack, context).then(
    () => pack.finalize(),
    (cause: unknown) => pack.destroy(unreadableContextError(cause)),
  );
  return Readable.from(pack, { objectMode: false });
}

async function addEntries(pack: tar.Pack, context: LocalContext): Promise<void> {
  context.onList?.(context);
  for (const [name, type, mode, size, mtimeMs, linkname] of contextEntries(context)) {
    const header = { name, type, mode, mtime: new Date(mtimeMs) };
    const inMemoryFile = context.view?.added.get(join(context.directory, name));
    if (type !== "file") pack.entry({ ...header, linkname });
    else if (inMemoryFile) pack.entry(header, inMemoryFile.data);
    else {
      const content = createReadStream(join(context.directory, name));
      await pipeline(content, pack.entry({ ...header, size }));
    }
  }
}
