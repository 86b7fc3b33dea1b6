import type { Writable } from "node:stream";

/** Resolves when the stream has taken the data, or is closed. Its reader tells why it reads no more. */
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
