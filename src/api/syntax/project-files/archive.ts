import { createHash } from "node:crypto";
import { ClusterError } from "../../../base/errors.ts";
import { field, tryJson } from "../../../base/json-field.ts";
import type { Entry, Owner } from "./entry.ts";

// An archive has a line of JSON for each entry, followed by the content of a file. Unlike tar, it has no times, so equal
// files give equal bytes on every machine. A hash precedes each content, so that a reader can skip what it has.

/** The limits of one mount. */
export const entriesMax = 50_000;
export const bytesMax = 512 * 2 ** 20;
/** Nodes keep a mount in memory up to this sum of `memoryBytesOf`, and a larger one on their disk. */
export const memoryBytesMax = 32 * 2 ** 20;
const pageBytes = 4096;
const inodeBytes = 1024;
const lineBytesMax = 16 * 1024;

export type { Entry, Owner };

export interface ReadEntry {
  readonly entry: Entry;
  /** What is not read before the next entry is skipped. */
  readonly chunks: AsyncIterable<Buffer>;
}

export function entryLine({
  path,
  type,
  mode,
  size,
  content,
  owner,
  isLocal,
  sender,
}: Entry): Buffer {
  return Buffer.from(
    `${JSON.stringify({ path, type, mode, size, content, owner, isLocal, sender })}\n`,
  );
}

/** About what an entry takes in a tmpfs. */
export function memoryBytesOf({ size }: Entry): number {
  return inodeBytes + Math.ceil(size / pageBytes) * pageBytes;
}

/** Whether a path stays below its folder. */
export function isEntryPath(path: string): boolean {
  return path === "" || path.split("/").every((name) => !/^\.{0,2}$|\0/.test(name));
}

/** Throws DATA_LOSS for an archive that is damaged, or exceeds the limits. */
export async function* readArchive(source: AsyncIterable<Buffer>): AsyncGenerator<ReadEntry> {
  const input = source[Symbol.asyncIterator]();
  let buffer: Buffer = Buffer.alloc(0);
  let [count, bytes, left] = [0, 0, 0];
  const fill = async (): Promise<boolean> => {
    const { done, value } = await input.next();
    if (!done) buffer = buffer.length === 0 ? value : Buffer.concat([buffer, value]);
    return !done;
  };
  const take = async (): Promise<Buffer> => {
    if (buffer.length === 0 && !(await fill())) throw damaged();
    const piece = buffer.subarray(0, left);
    buffer = buffer.subarray(piece.length);
    left -= piece.length;
    return piece;
  };
  async function* verified({ content }: Entry): AsyncGenerator<Buffer> {
    const hash = createHash("sha256");
    while (left > 0) {
      const piece = await take();
      hash.update(piece);
      yield piece;
    }
    if (hash.digest("hex") !== content) throw damaged();
  }
  const nextEntry = async (): Promise<Entry | undefined> => {
    while (left > 0) await take();
    while (!buffer.includes("\n") && buffer.length <= lineBytesMax && (await fill()));
    if (buffer.length === 0 && count > 0) return undefined;
    const end = buffer.indexOf("\n") + 1;
    const entry = parseEntry(buffer.toString("utf8", 0, end));
    buffer = buffer.subarray(end);
    [count, bytes, left] = [count + 1, bytes + entry.size, entry.size];
    if (count > entriesMax || bytes > bytesMax) throw damaged();
    // A link at the top would be followed on the host when it is mounted.
    const isTop = entry.path === "";
    if (isTop !== (count === 1) || (isTop && entry.type === "link")) throw damaged();
    return entry;
  };
  try {
    for (let entry = await nextEntry(); entry !== undefined; entry = await nextEntry())
      yield { entry, chunks: verified(entry) };
  } finally {
    await input.return?.();
  }
}

function parseEntry(line: string): Entry {
  const json = tryJson(line);
  if (json === undefined) throw damaged();
  const [path, owner] = [field(json, "path"), field(json, "owner") ?? { uid: 0, gid: 0 }];
  const numbers = [
    field(json, "mode"),
    field(json, "size"),
    field(owner, "uid"),
    field(owner, "gid"),
  ];
  const isValid =
    typeof path === "string" &&
    isEntryPath(path) &&
    typeof (field(json, "sender") ?? "") === "string" &&
    typeof field(json, "content") === "string" &&
    ["file", "folder", "link"].some((type) => type === field(json, "type")) &&
    numbers.every((one) => typeof one === "number" && Number.isInteger(one) && one >= 0);
  if (!isValid) throw damaged();
  return json as Entry;
}

function damaged(): ClusterError {
  return new ClusterError("DATA_LOSS", "they are damaged; run `skep deploy` in the project again");
}
