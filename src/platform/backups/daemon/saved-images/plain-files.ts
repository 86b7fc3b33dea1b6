import type { Cipheriv } from "node:crypto";
import { cipherOf, saltBytes } from "../../../../api/syntax/project-files/cipher.ts";

// Each version of a project's files is encrypted with a different key, which would defeat restic's deduplication. They
// are therefore backed up decrypted, protected by restic's own encryption (decision 0095).

const tarHeaderBytes = 512;
const headBytes = tarHeaderBytes + saltBytes;

/**
 * Zero padding that forces a restic chunk boundary, so that the ever-changing header stays out of the first data chunk.
 */
export const gapBytes = 512 * 1024;

/**
 * Converts the layer of a project's files to its decrypted form, which is longer by `gapBytes`, or back. The layer is a
 * tar archive of one file, which begins with the salt. Any other input of at least `headBytes` also round-trips
 * unchanged.
 */
export async function* convertFiles(
  to: "plain" | "layer",
  key: Uint8Array,
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  let head = Buffer.alloc(0);
  let cipher: Cipheriv | undefined;
  // The input is the head, the padding (decrypted form only), the file's content, and the tar trailer.
  let paddingLeft = to === "layer" ? gapBytes : 0;
  let contentLeft = 0;
  for await (let rest of chunks) {
    const take = (bytes: number): Buffer => {
      const part = rest.subarray(0, bytes);
      rest = rest.subarray(part.length);
      return part;
    };
    if (cipher === undefined) {
      head = Buffer.concat([head, take(headBytes - head.length)]);
      if (head.length < headBytes) continue;
      cipher = cipherOf(key, head.subarray(tarHeaderBytes));
      contentLeft = Math.max(0, tarEntrySize(head) - saltBytes);
      yield to === "plain" ? Buffer.concat([head, Buffer.alloc(gapBytes)]) : head;
    }
    paddingLeft -= take(paddingLeft).length;
    // A stream cipher encrypts and decrypts with the same operation.
    const converted = cipher.update(take(contentLeft));
    contentLeft -= converted.length;
    yield* [converted, rest].filter(({ length }) => length > 0);
  }
}

/** Whether an image with these layers can be converted. */
export function isConvertible(layers: readonly { readonly size: number }[]): boolean {
  return layers.length === 1 && layers.every(({ size }) => size >= headBytes);
}

/** The size field of a tar header: 12 octal characters at offset 124. */
function tarEntrySize(tarHeader: Buffer): number {
  return Number.parseInt(tarHeader.toString("latin1", 124, 136), 8) || 0;
}
