import type { ClientHttp2Stream } from "node:http2";
import { type OfferJson, sessionCalls } from "../../api/wire/build-session.ts";
import type { RequestedFiles } from "../../base/file-selection/match-source.ts";
import { withPeriodicGc } from "../../base/young-garbage.ts";
import {
  boundedList,
  type OfferedContent,
  type OfferedEntry,
  type OfferedFolder,
} from "../../model/images/offered-folder.ts";
import { type ClientCalls, malformed } from "./client-calls.ts";

/** Files up to this size are buffered instead of streamed, which is faster. */
const bufferedBytesMax = 256 * 1024;
const stampLengthMax = 100;

/** A build context folder that the `skep` client serves. */
export class SessionFolder implements OfferedFolder {
  readonly key: string;
  readonly selection: string;
  readonly #name: string;
  readonly #filterJson: string;
  readonly #client: ClientCalls;
  #call: ClientHttp2Stream | undefined;
  #isClosed = false;

  constructor(
    client: ClientCalls,
    { name, key, selection }: OfferJson["folders"][number],
    filter: RequestedFiles | undefined,
  ) {
    this.#filterJson = filter === undefined ? "" : JSON.stringify(filter);
    this.key = `skep ${key}`;
    this.selection = selection + this.#filterJson;
    this.#name = name;
    this.#client = client;
  }

  async list(): Promise<OfferedEntry[]> {
    const lines = this.#client.values(this.#open(sessionCalls.list, this.#filterJson));
    async function* batches(): AsyncGenerator<OfferedEntry[]> {
      let index = 0;
      for await (const line of lines) {
        if (!Array.isArray(line)) throw malformed("a wrong list of files");
        yield line.map((entry) => readEntry(entry, index++));
      }
    }
    return await boundedList(batches());
  }

  async *read(files: readonly OfferedEntry[]): AsyncGenerator<OfferedContent> {
    const indexesJson = JSON.stringify(files.map(({ index }) => index));
    const chunks = withPeriodicGc(this.#client.chunks(this.#open(sessionCalls.files, indexesJson)));
    let rest: Buffer = Buffer.alloc(0);
    // The client sends the files back to back, without framing. This yields the next `size` bytes.
    async function* parts(size: number): AsyncGenerator<Buffer> {
      for (let missing = size; missing > 0;) {
        const chunk = rest.length > 0 ? rest : (await chunks.next()).value;
        if (!chunk) throw malformed("less than it has listed");
        const part = chunk.subarray(0, missing);
        rest = chunk.subarray(part.length);
        missing -= part.length;
        yield part;
      }
    }
    for (const { size } of files) {
      if (size > bufferedBytesMax) yield { size, parts: parts(size) };
      else {
        const all: Buffer[] = [];
        for await (const part of parts(size)) all.push(part);
        yield Buffer.concat(all);
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#call?.destroy(new Error("the build has ended"));
  }

  #open(path: string, body: string): ClientHttp2Stream {
    this.#call = this.#client.open(path, this.#name).end(body);
    if (this.#isClosed) this.close();
    return this.#call;
  }
}

function readEntry(json: unknown, index: number): OfferedEntry {
  // `extra` is the target of a symlink, and otherwise a stamp for detecting changes.
  const [name, type, mode, size, mtimeMs, extra] = Array.isArray(json) ? json : [];
  const isValid =
    typeof name === "string" &&
    typeof extra === "string" &&
    (type === "symlink" || extra.length <= stampLengthMax) &&
    (type === "file" || ((type === "directory" || type === "symlink") && size === 0)) &&
    [mode, size, mtimeMs].every((number) => Number.isSafeInteger(number) && number >= 0);
  if (!isValid) throw malformed("a wrong entry in its list of files");
  const [linkname, stamp] = type === "symlink" ? [extra, ""] : ["", extra];
  return { index, name, type, mode: mode & 0o7777, size, mtimeMs, linkname, stamp };
}
