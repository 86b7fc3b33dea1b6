import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";

const attribute = "security.capability";

/**
 * Gets file capabilities through tar-stream, which writes only text. A text of the same length stands in for each
 * value, and is overwritten in the packed header.
 */
export class BinaryCapabilities {
  /** In the order of the archive. */
  readonly #pending: { readonly record: string; readonly value: Buffer }[] = [];

  /** The attributes for the header of the next file. */
  replace(xattrs: ReadonlyMap<string, Buffer>): ReadonlyMap<string, Buffer> {
    const value = xattrs.get(attribute);
    if (value === undefined || isUtf8(value)) return xattrs;
    // The kernel's values have at most 24 bytes.
    const text = createHash("sha256").update(value).digest("hex").slice(0, value.length);
    this.#pending.push({ record: `${attribute}=${text}`, value });
    return new Map(xattrs).set(attribute, Buffer.from(text));
  }

  /** Corrects the next chunk of the archive in place. tar-stream emits the PAX records of a file as one chunk. */
  restore(chunk: Buffer): Buffer {
    const [next] = this.#pending;
    if (next !== undefined && chunk.includes(next.record)) {
      next.value.copy(chunk, chunk.indexOf(next.record) + `${attribute}=`.length);
      this.#pending.shift();
    }
    return chunk;
  }
}
