import {
  blockBytes,
  decodeHeader,
  decodeRecords,
  type TarHeader,
  textAt,
  withRecords,
} from "./tar-header.ts";

/** The limit for a long name, and for the PAX records of one entry. */
const extensionBytesMax = 4 * 2 ** 20;

export interface TarEntry {
  readonly header: TarHeader;
  /** Unread content is skipped when the next entry is requested. */
  readonly content: AsyncIterable<Buffer>;
}

interface ReadTarOptions {
  /** Receives all archive bytes as they are consumed. */
  readonly onBytes?: (bytes: Buffer) => void;
  /** Whether the final block of zeros is required. Only its absence reveals an archive that is cut between entries. */
  readonly needsEnd?: boolean;
}

/**
 * Reads the entries of a tar archive. No chunk is retained after the next is requested, so `source` may reuse its
 * buffer. A damaged archive throws a plain Error.
 */
export async function* readTar(
  source: AsyncIterable<Uint8Array>,
  { onBytes = () => {}, needsEnd = false }: ReadTarOptions = {},
): AsyncGenerator<TarEntry, void, void> {
  const input = new Input(source[Symbol.asyncIterator](), onBytes);
  // GNU long names and PAX records come in extension entries, and apply to the next real entry.
  let longNames: { name?: string; linkname?: string } = {};
  let records: Map<string, Buffer> | undefined;
  let endsWithZeros = false;
  while (await input.hasMore()) {
    const block = decodeHeader(await input.copy(blockBytes));
    endsWithZeros = block === undefined;
    if (block === undefined) continue;
    const { type } = block;
    if (type === "pax" || type === "global-pax" || type.startsWith("long-")) {
      const bytes = await input.copy(checkedSize(block, extensionBytesMax));
      if (type === "pax") records = decodeRecords(bytes);
      if (type === "long-name") longNames.name = textAt(bytes, 0, bytes.length);
      if (type === "long-linkname") longNames.linkname = textAt(bytes, 0, bytes.length);
    } else {
      const named = { ...block, ...longNames };
      const header = records === undefined ? named : withRecords(named, records);
      [longNames, records] = [{}, undefined];
      const size = checkedSize(header, Number.MAX_SAFE_INTEGER);
      const end = input.position + (type === "directory" ? 0 : size);
      yield { header, content: input.until(end) };
      while (input.position < end) await input.take(end - input.position);
    }
    // Tolerate missing final padding. Docker's CLI omits it when adding a Dockerfile to a context, as umoci did in
    // layers.
    while (input.position % blockBytes > 0 && (await input.hasMore())) {
      await input.take(blockBytes - (input.position % blockBytes));
    }
  }
  if (needsEnd && !endsWithZeros) throw endsEarly();
}

function endsEarly(): Error {
  return new Error("the tar archive ends too early");
}

function checkedSize({ size }: TarHeader, max: number): number {
  if (Number.isInteger(size) && size >= 0 && size <= max) return size;
  throw new Error("a tar header has an invalid size");
}

class Input {
  position = 0;
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #onBytes: (bytes: Buffer) => void;
  #chunk: Buffer = Buffer.alloc(0);
  #offset = 0;

  constructor(chunks: AsyncIterator<Uint8Array>, onBytes: (bytes: Buffer) => void) {
    this.#chunks = chunks;
    this.#onBytes = onBytes;
  }

  async hasMore(): Promise<boolean> {
    while (this.#offset === this.#chunk.length) {
      const { done, value } = await this.#chunks.next();
      if (done === true) return false;
      this.#chunk = Buffer.from(value.buffer, value.byteOffset, value.length);
      this.#offset = 0;
    }
    return true;
  }

  /** At least one byte and at most `max`, which are valid until the next call. */
  async take(max: number): Promise<Buffer> {
    if (this.#offset === this.#chunk.length && !(await this.hasMore())) throw endsEarly();
    const piece = this.#chunk.subarray(this.#offset, this.#offset + max);
    this.#offset += piece.length;
    this.position += piece.length;
    this.#onBytes(piece);
    return piece;
  }

  async copy(length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(length);
    for (let at = 0; at < length;) at += (await this.take(length - at)).copy(bytes, at);
    return bytes;
  }

  async *until(end: number): AsyncGenerator<Buffer, void, void> {
    while (this.position < end) yield await this.take(end - this.position);
  }
}
