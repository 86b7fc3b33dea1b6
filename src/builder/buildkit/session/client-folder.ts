import { isUtf8 } from "node:buffer";
import type { OutgoingHttpHeaders } from "node:http2";
import { ClusterError, invalidArgument } from "../../../base/errors.ts";
import type { FileEntry } from "../../../gen/skep/buildkit/FileEntry.ts";
import type { FilePacket } from "../../../gen/skep/buildkit/FilePacket.ts";
import {
  boundedList,
  type OfferedEntry as Entry,
  type OfferedContent,
  type OfferedFolder,
} from "../../../model/images/offered-folder.ts";
import type { ClientCall } from "../grpc/client-call.ts";
import { messages } from "../messages.ts";
import type { Session } from "./session.ts";

/** Selects the files of a folder that the client should list. */
export interface Selection {
  /** "context", "dockerfile", or the name of a context. */
  readonly folder: string;
  /** Paths, which may have wildcards. The client adds the targets of links among them. "." is everything. */
  readonly paths: readonly string[];
  /** Patterns as in .dockerignore. */
  readonly excluded: readonly string[];
}

/** Small files are fetched together, to save round trips. Clients queue at most 128 requests. */
const batchFilesMax = 128;
const batchBytesMax = 4 * 1024 * 1024;
/** An mtime before 2001 was normalized by a tool such as Nix or npm, so it cannot be used to detect changes. */
const realTimeMinMs = 1e12;
/** How much a file, such as a log, may grow between being listed and being transferred. */
const growthBytesMax = 256 * 1024;

/** Reads a folder of the client: first the list of its entries, then the content of some of them. */
export class ClientFolder implements OfferedFolder {
  /** Identifies the client's folder across builds, for the node's context cache. */
  readonly key: string;
  readonly selection: string;
  readonly #session: Session;
  readonly #call: ClientCall;

  /** The caller must close the folder. */
  constructor(
    session: Session,
    { folder, paths, excluded }: Selection,
    sharedKey = session.sharedKey,
  ) {
    this.key = JSON.stringify([sharedKey, folder]);
    this.selection = JSON.stringify([paths, excluded]);
    this.#session = session;
    this.#call = session.call("/moby.filesync.v1.FileSync/DiffCopy", {
      ...listHeader("dir-name", [folder]),
      ...listHeader("followpaths", paths.includes(".") ? [] : paths),
      ...listHeader("exclude-patterns", excluded),
    });
  }

  /** Parents come before their entries. Pipes and devices are left out. */
  async list(): Promise<Entry[]> {
    return await boundedList(this.#entries());
  }

  async *read(files: readonly Entry[]): AsyncGenerator<OfferedContent> {
    const isLarge = ({ size }: Entry): boolean => size > batchBytesMax;
    for (const batch of batches(files)) {
      const small = await this.readWhole(batch.filter((file) => !isLarge(file)));
      for (const file of batch)
        yield small.get(file.index) ?? { size: file.size, parts: this.#readParts(file) };
    }
  }

  /** The content of files that fit into memory together, by their indexes. The client sends several at a time. */
  async readWhole(files: readonly Entry[]): Promise<Map<number, Buffer>> {
    const pending = new Map(
      files.map((file) => [file.index, { file, size: 0, parts: [] as Buffer[] }]),
    );
    const contents = new Map<number, Buffer>();
    for (const { index } of files) this.#requestFile(index);
    while (pending.size > 0) {
      const { index, data } = await this.#receive("CONTENT");
      const transfer = pending.get(index);
      if (transfer === undefined) throw unexpected();
      transfer.parts.push(data);
      transfer.size += data.length;
      if (transfer.size > transfer.file.size + growthBytesMax)
        throw fileChangedError(transfer.file);
      // An empty packet ends a file.
      if (data.length > 0) continue;
      // A client sends a file that it cannot open as an empty one.
      if (transfer.size === 0 && transfer.file.size > 0) throw fileChangedError(transfer.file);
      contents.set(index, Buffer.concat(transfer.parts));
      pending.delete(index);
    }
    return contents;
  }

  /** Streams a file of any size. Fails if its size has changed since it was listed. */
  async *#readParts(file: Entry): AsyncGenerator<Buffer> {
    this.#requestFile(file.index);
    let size = 0;
    for (;;) {
      const { index, data } = await this.#receive("CONTENT");
      if (index !== file.index) throw unexpected();
      size += data.length;
      if (data.length === 0 && size === file.size) return;
      if (data.length === 0 || size > file.size) throw fileChangedError(file);
      yield data;
    }
  }

  close(): void {
    this.#call.close();
  }

  async *#entries(): AsyncGenerator<Entry[]> {
    for (let index = 0; ; index += 1) {
      const { entry } = await this.#receive("ENTRY");
      if (entry === null) return;
      yield readEntry(entry, index);
    }
  }

  #requestFile(index: number): void {
    this.#call.send(messages.filePacket.encode({ kind: "WANT", index }));
  }

  async #receive(kind: FilePacket["kind"]): Promise<FilePacket> {
    const bytes = await this.#session.receive(this.#call);
    const packet = bytes && messages.filePacket.decode(bytes);
    if (packet?.kind === kind) return packet;
    if (packet?.kind !== "FAILURE") throw unexpected();
    throw new ClusterError("ABORTED", `the client cannot read the build context: ${packet.data}`);
  }
}

// Older BuildKit clients cannot decode values, so these are only encoded if a header cannot carry them.
function listHeader(name: string, values: readonly string[]): OutgoingHttpHeaders {
  if (values.length === 0) return {};
  const printableWithoutOuterSpaces = /^[!-~]([ -~]*[!-~])?$/;
  if (values.every((value) => printableWithoutOuterSpaces.test(value)))
    return { [name]: [...values] };
  return { [name]: values.map(encodeURIComponent), [`${name}-encoded`]: "1" };
}

// A hard link is listed as a file, whose content the client sends again.
function readEntry(entry: FileEntry, index: number): Entry[] {
  // The bit positions are those of Go's os.FileMode. 23, 22 and 20 are setuid, setgid and sticky.
  const has = (bit: number): boolean => ((entry.mode >>> bit) & 1) === 1;
  const [isFolder, isLink, isDevice, isPipe] = [31, 27, 26, 25].map(has);
  if (isDevice || isPipe) return [];
  const name = String(entry.path);
  if (!isUtf8(entry.path) || !isUtf8(entry.linkTarget)) {
    const message = `${name} in the build context has a name that is not UTF-8; rename it, or add it to .dockerignore`;
    throw invalidArgument(message);
  }
  const leafType = isLink ? "symlink" : "file";
  const type = isFolder ? "directory" : leafType;
  const special = (has(23) ? 0o4000 : 0) | (has(22) ? 0o2000 : 0) | (has(20) ? 0o1000 : 0);
  const mode = (entry.mode & 0o777) | special;
  const size = type === "file" ? Math.max(0, entry.sizeBytes) : 0;
  const mtimeMs = Math.max(0, Math.round(entry.modifiedNanos / 1e6));
  const linkname = isLink ? `${entry.linkTarget}` : "";
  // A file without a stamp is fetched again for every build.
  const stamp = mtimeMs < realTimeMinMs ? "" : String(entry.modifiedNanos);
  return [{ index, name, type, mode, size, mtimeMs, linkname, stamp }];
}

function* batches(files: readonly Entry[]): Generator<Entry[]> {
  let batch: Entry[] = [];
  let bytes = 0;
  for (const file of files) {
    batch.push(file);
    bytes += file.size;
    if (batch.length < batchFilesMax && bytes < batchBytesMax) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  yield batch;
}

function fileChangedError({ name }: Entry): ClusterError {
  const message = `the client cannot read ${name}, or the file has changed while it was sent; make it readable, or add it to .dockerignore`;
  return new ClusterError("ABORTED", message);
}

function unexpected(): ClusterError {
  return invalidArgument("the client has not sent the files that were wanted");
}
