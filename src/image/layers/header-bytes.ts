import type tar from "tar-stream";

/** Twice the largest header that tar-stream accepts. Older bytes are dropped. */
const keptBytesMax = 8 * 2 ** 20;
const binaryRecordsMax = 64;

/**
 * Keeps the bytes of a tar archive that lie between the contents of its entries. tar-stream decodes PAX records as
 * UTF-8, which damages binary values such as file capabilities.
 */
export class HeaderBytes {
  readonly #chunks: Uint8Array[] = [];
  /** The offsets of the kept bytes in the archive. */
  #start = 0;
  #end = 0;
  #nextHeader = 0;

  /** Passes the archive on to its parser. */
  async *watch(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of source) {
      const needed = Math.max(this.#nextHeader, this.#end - keptBytesMax);
      while (this.#start + (this.#chunks[0]?.length ?? Infinity) <= needed) {
        this.#start += this.#chunks.shift()?.length ?? 0;
      }
      this.#chunks.push(chunk);
      this.#end += chunk.length;
      yield chunk;
    }
  }

  /** Replaces the damaged values of PAX records by their bytes. Call it for each entry, in order. */
  restore(header: tar.Header): tar.Header {
    const from = Math.max(0, this.#nextHeader - this.#start);
    const contentOffset = "byteOffset" in header ? Number(header.byteOffset) : 0;
    this.#nextHeader = contentOffset + (header.type === "directory" ? 0 : header.size);
    const records = Object.entries(header.pax ?? {});
    const damaged = records.filter(([, value]) => String(value).includes("\ufffd"));
    if (damaged.length === 0) return header;
    const bytes = Buffer.concat(this.#chunks, Math.max(0, contentOffset - this.#start)).subarray(
      from,
    );
    const restored = damaged
      .slice(0, binaryRecordsMax)
      .map(([key]) => [key, recordValue(bytes, key)]);
    return { ...header, pax: Object.fromEntries([...records, ...restored]) };
  }
}

// A record is "LENGTH KEY=VALUE\n", where the length counts all of it.
function recordValue(bytes: Buffer, key: string): Buffer | undefined {
  const marker = Buffer.from(` ${key}=`);
  const at = bytes.indexOf(marker);
  const length = /\d+$/.exec(bytes.toString("latin1", at - 8, at))?.[0];
  if (length === undefined) return undefined;
  return bytes.subarray(at + marker.length, at - length.length + Number(length) - 1);
}
