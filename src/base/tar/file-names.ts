import { isUtf8 } from "node:buffer";

// File names can be arbitrary bytes. In a name that is not UTF-8, each byte above 127 is mapped to a lone surrogate,
// like Python's surrogateescape. Valid text never contains those, so the mapping is lossless.

const escapeBase = 0xdc00;
const escapedByte = /([\udc80-\udcff])/u;

/** Decodes path bytes to a string. `encodePath` is the inverse. */
export function decodePath(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  // Decode each component separately, so that a folder's name is the same in every path that contains it.
  return bytes.toString("latin1").replace(/[^/]+/g, (name) => {
    const nameBytes = Buffer.from(name, "latin1");
    if (isUtf8(nameBytes)) return nameBytes.toString();
    return name.replace(/[\x80-\xff]/g, (byte) =>
      String.fromCharCode(escapeBase + byte.charCodeAt(0)),
    );
  });
}

/** Converts a string from `decodePath` back to the bytes that system calls need. */
export function encodePath(path: string): Buffer {
  if (!escapedByte.test(path)) return Buffer.from(path);
  // Because of the capture group, the parts at odd indexes are the escaped bytes.
  const parts = path.split(escapedByte);
  return Buffer.concat(
    parts.map((part, index) =>
      index % 2 ? Buffer.of(part.charCodeAt(0) - escapeBase) : Buffer.from(part),
    ),
  );
}
