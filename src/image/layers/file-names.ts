import { isUtf8 } from "node:buffer";

// The name of a file may be any bytes. In one that is not UTF-8, each byte above 127 becomes a lone surrogate, which
// no valid text has. So different names stay different.

const escapeBase = 0xdc00;
const escapedByte = /([\udc80-\udcff])/u;

/** A path as text, from which `onDisk` gets the same bytes back. */
export function decodePath(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  // A folder must get the same text in each path.
  return bytes.toString("latin1").replace(/[^/]+/g, (name) => {
    const own = Buffer.from(name, "latin1");
    if (isUtf8(own)) return own.toString();
    return name.replace(/[\x80-\xff]/g, (byte) =>
      String.fromCharCode(escapeBase + byte.charCodeAt(0)),
    );
  });
}

/** A path with names from `decodePath`, as system calls need it. */
export function onDisk(path: string): Buffer {
  if (!escapedByte.test(path)) return Buffer.from(path);
  const parts = path.split(escapedByte);
  return Buffer.concat(
    parts.map((part, at) =>
      at % 2 ? Buffer.of(part.charCodeAt(0) - escapeBase) : Buffer.from(part),
    ),
  );
}
