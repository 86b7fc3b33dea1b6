import type { Writable } from "node:stream";

/** Resolves when the data is written or the stream closes. Never rejects: errors surface on the reading side. */
export function writeTo(stream: Writable, data: Buffer): Promise<void> {
  return new Promise((resolve) => {
    const settle = () => {
      stream.off("close", settle);
      resolve();
    };
    if (data.length === 0 || !stream.writable) return settle();
    stream.on("close", settle).write(data, settle);
  });
}
