import type tar from "tar-stream";
import { ClusterError } from "../../base/errors.ts";

const blockBytes = 512;
const mapBytesMax = 2 ** 20;

type Content = AsyncIterable<Uint8Array>;

/** Turns a sparse file in PAX format 1.0, as GNU tar and bsdtar write it, into a plain one. Leaves other entries. */
export function expandSparse(header: tar.Header, content: Content): [tar.Header, Content] {
  const records = new Map<string, unknown>(Object.entries(header.pax ?? {}));
  if (records.get("GNU.sparse.major") !== "1") return [header, content];
  const name = String(records.get("GNU.sparse.name") ?? header.name);
  const size = parseNumber(String(records.get("GNU.sparse.realsize")), name);
  return [{ ...header, name, size }, withHoles(content, size, name)];
}

// The content begins with decimal lines, padded to a block: the number of pieces, and each one's offset and length.
async function* withHoles(content: Content, size: number, name: string): Content {
  const chunks = content[Symbol.asyncIterator]();
  let unread: Uint8Array = new Uint8Array();
  async function* read(bytes: number): Content {
    for (let left = bytes; left > 0; ) {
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
  const lines = [""];
  for (let bytes = 0; lines.length < 2 + 2 * Number(lines[0]); bytes += blockBytes) {
    if (bytes >= mapBytesMax) throw damaged(name);
    for await (const part of read(blockBytes))
      lines.push(...`${lines.pop()}${Buffer.from(part)}`.split("\n"));
  }
  const numberAt = (index: number): number => parseNumber(lines[index] ?? "", name);
  let position = 0;
  for (let piece = 0; piece < numberAt(0); piece += 1) {
    const [offset, length] = [numberAt(1 + 2 * piece), numberAt(2 + 2 * piece)];
    if (offset < position || offset + length > size) throw damaged(name);
    yield* zeros(offset - position);
    yield* read(length);
    position = offset + length;
  }
  if (unread.length > 0 || !(await chunks.next()).done) throw damaged(name);
  yield* zeros(size - position);
}

function* zeros(bytes: number): Iterable<Uint8Array> {
  const chunk = new Uint8Array(Math.min(bytes, 2 ** 20));
  for (let left = bytes; left > 0; left -= chunk.length) yield chunk.subarray(0, left);
}

function parseNumber(text: string, name: string): number {
  if (!/^\d{1,15}$/.test(text)) throw damaged(name);
  return Number(text);
}

function damaged(name: string): ClusterError {
  return new ClusterError(
    "DATA_LOSS",
    `the layer is refused: the sparse file "${name}" has a wrong map of holes`,
  );
}
