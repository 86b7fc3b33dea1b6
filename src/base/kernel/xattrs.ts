import koffi from "koffi";
import { systemError } from "./linux.ts";
import { cString } from "./open-in-root.ts";

// Extended attributes by path. These calls do not follow a symbolic link at the end of the path, and throw when they
// fail. Names are Latin-1, which preserves every byte.

const libc = koffi.load(null);
const sysList = libc.func("long llistxattr(const char *path, void *list, size_t size)");
const sysGet = libc.func(
  "long lgetxattr(const char *path, const char *name, void *value, size_t size)",
);
const sysSet = libc.func(
  "int lsetxattr(const char *path, const char *name, const void *value, size_t size, int flags)",
);
const sysRemove = libc.func("int lremovexattr(const char *path, const char *name)");

/** Linux limits both the list of names and each value to 64 KiB. */
const bytesMax = 65_536;

/** The names of a file's attributes. There are none on a file system that does not support them. */
export function listXattrs(path: string | Buffer): string[] {
  const list = read("list extended attributes", (buffer, size) => {
    const length: number = sysList(cString(path), buffer, size);
    return length < 0 && isUnsupported() ? 0 : length;
  });
  return list?.toString("latin1").split("\0").slice(0, -1) ?? [];
}

export function getXattr(path: string | Buffer, name: string): Buffer {
  const value = read(`read the extended attribute ${name}`, (buffer, size) =>
    sysGet(cString(path), cString(Buffer.from(name, "latin1")), buffer, size),
  );
  return value ?? Buffer.alloc(0);
}

/** Returns false instead of throwing. */
export function trySetXattr(path: string | Buffer, name: string, value: Buffer): boolean {
  return sysSet(cString(path), cString(Buffer.from(name, "latin1")), value, value.length, 0) === 0;
}

/** Does nothing if the file lacks the attribute. */
export function removeXattr(path: string | Buffer, name: string): void {
  if (sysRemove(cString(path), cString(Buffer.from(name, "latin1"))) === 0) return;
  if (!isUnsupported() && koffi.errno() !== koffi.os.errno["ENODATA"])
    throw systemError(`remove the extended attribute ${name}`);
}

// Asks for the size first, because most results are empty, and the kernel allocates as much as it is offered.
function read(
  operation: string,
  call: (buffer: Buffer | null, size: number) => number,
): Buffer | undefined {
  const size = call(null, 0);
  if (size === 0) return undefined;
  if (size < 0) throw systemError(operation);
  const buffer = Buffer.allocUnsafe(Math.min(size, bytesMax));
  const length = call(buffer, buffer.length);
  if (length < 0) throw systemError(operation);
  return buffer.subarray(0, length);
}

function isUnsupported(): boolean {
  return koffi.errno() === koffi.os.errno["EOPNOTSUPP"];
}
