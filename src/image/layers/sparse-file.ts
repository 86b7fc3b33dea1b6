import type { ClusterError } from "../../base/errors.ts";
import { decodePath, encodePath } from "../../base/tar/file-names.ts";
import type { TarEntry } from "../../base/tar/read-tar.ts";
import { blockBytes, type TarHeader } from "../../base/tar/tar-header.ts";
import { invalidLayerError } from "./entry-path.ts";

const mapBytesMax = 2 ** 20;

type Content = AsyncIterable<Uint8Array>;

/** The pieces of a file. A number stands for a hole of that many bytes. */
export type FileContent = AsyncIterable<Uint8Array | number>;

/** Decodes a sparse file in PAX format 1.0, as GNU tar and bsdtar write it. Undefined for other entries. */
export function decodeSparse({
  header,
  content,
}: TarEntry): { header: TarHeader; content: FileContent } | undefined {
  if (header.pax.get("GNU.sparse.major")?.toString() !== "1") return undefined;
  const name = decodePath(header.pax.get("GNU.sparse.name") ?? encodePath(header.name));
  const size = parseNumber(String(header.pax.get("GNU.sparse.realsize")), name);
  return { header: { ...header, name, size }, content: withHoles(content, size, name) };
}

// The content begins with decimal lines, padded to a block: the number of pieces, and each one's offset and length.
async function* withHoles(content: Content, size: number, name: string): FileContent {
  const chunks = content[Symbol.asyncIterator]();
  let unread: Uint8Array = new Uint8Array();
  async function* read(bytes: number): Content {
    for (let left = bytes; left > 0;) {
      if (unread.length === 0) {
        const next = await chunks.next();
        if (next.done) throw damaged(name);
        unread = next.value;
      }
      const part = unread.subarray(0, left);
      unread = unread.subarray(part.length);
      left -= part.length;
      yield part;
    }
  }
  // The last item is always an unfinished line. Before it, a complete map has the count and two lines per piece.
  const lines = [""];
  const isMapIncomplete = (): boolean => lines.length - 1 < 1 + 2 * Number(lines[0]);
  for (let bytes = 0; isMapIncomplete(); bytes += blockBytes) {
    if (bytes >= mapBytesMax) throw damaged(name);
    for await (const part of read(blockBytes)) {
      const unfinishedLine = lines.pop();
      lines.push(...`${unfinishedLine}${Buffer.from(part)}`.split("\n"));
    }
  }
  const numberAt = (index: number): number => parseNumber(lines[index] ?? "", name);
  let position = 0;
  for (let piece = 0; piece < numberAt(0); piece += 1) {
    const [offset, length] = [numberAt(1 + 2 * piece), numberAt(2 + 2 * piece)];
    if (offset < position || offset + length > size) throw damaged(name);
    yield offset - position;
    yield* read(length);
    position = offset + length;
  }
  const hasExtraData = unread.length > 0 || !(await chunks.next()).done;
  if (hasExtraData) throw damaged(name);
  yield size - position;
}

function parseNumber(text: string, name: string): number {
  if (!/^\d{1,15}$/.test(text)) throw damaged(name);
  return Number(text);
}

function damaged(name: string): ClusterError {
  return invalidLayerError(`the sparse file "${name}" has a wrong map of holes`);
}
