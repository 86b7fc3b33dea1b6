import type { Cipher } from "node:crypto";
import { cipherOf, saltBytes } from "../../api/syntax/project-files/cipher.ts";

// Each version of a project's large folder has another key, so restic would store it whole. It is therefore saved
// without that encryption, under restic's own (decision 0095).

const tarHeaderBytes = 512;
const headBytes = tarHeaderBytes + saltBytes;

/** restic ends a chunk within so many zeros. They keep the head, which always changes, out of the files' first chunk. */
export const gapBytes = 512 * 1024;

/**
 * Turns the layer of a project's files into its plain form, which is longer by `gapBytes`, or back. The layer is a tar
 * archive of one file, which begins with the salt. Any other bytes come back as they were too, if they are not fewer
 * than these.
 */
export async function* convertFiles(
  to: "plain" | "layer",
  key: Uint8Array,
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  let head = Buffer.alloc(0);
  let cipher: Cipher | undefined;
  let [toSkip, toConvert] = [to === "layer" ? gapBytes : 0, 0];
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
      toConvert = Math.max(0, sizeIn(head) - saltBytes);
      yield to === "plain" ? Buffer.concat([head, Buffer.alloc(gapBytes)]) : head;
    }
    toSkip -= take(toSkip).length;
    const converted = cipher.update(take(toConvert));
    toConvert -= converted.length;
    yield* [converted, rest].filter(({ length }) => length > 0);
  }
}

/** Whether an image with these layers can be converted. */
export function isConvertible(layers: readonly { readonly size: number }[]): boolean {
  return layers.length === 1 && layers.every(({ size }) => size >= headBytes);
}

function sizeIn(tarHeader: Buffer): number {
  return Number.parseInt(tarHeader.toString("latin1", 124, 136), 8) || 0;
}
