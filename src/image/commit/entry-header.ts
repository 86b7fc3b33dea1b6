import { isUtf8 } from "node:buffer";
import type { Stats } from "node:fs";
import type tar from "tar-stream";
import { deviceNumbers } from "../../base/kernel/device-numbers.ts";

export type EntryHeader = Partial<tar.Header> & { readonly name: string };

/** tar-stream writes six octal digits for an owner and 31 bits for a time. More goes into PAX records. */
const headerIdMax = 0o777777;
const headerSecondsMax = 2 ** 31 - 1;

/** Pure: the tar header of a file. Of its extended attributes, it has the capabilities and those of users. */
export function entryHeader(
  name: string,
  stats: Stats,
  xattrs: ReadonlyMap<string, Buffer>,
): EntryHeader {
  const pax: Record<string, string> = {};
  const fitting = (key: string, value: number, max: number): number => {
    if (value >= 0 && value <= max) return value;
    pax[key] = String(value);
    return 0;
  };
  for (const [key, value] of xattrs) {
    // tar-stream takes only text.
    if (/^(user\.[^=]+|security\.capability)$/.test(key) && isUtf8(value))
      pax[`SCHILY.xattr.${key}`] = value.toString();
  }
  const { major, minor } = deviceNumbers(stats.rdev);
  const header = {
    name: stats.isDirectory() ? `${name}/` : name,
    // tar-stream takes the type from the upper bits. They also keep it from replacing the mode 000 by a default.
    mode: stats.mode,
    size: stats.isFile() ? stats.size : 0,
    uid: fitting("uid", stats.uid, headerIdMax),
    gid: fitting("gid", stats.gid, headerIdMax),
    mtime: new Date(1000 * fitting("mtime", Math.floor(stats.mtimeMs / 1000), headerSecondsMax)),
    devmajor: major,
    devminor: minor,
  };
  return Object.keys(pax).length === 0 ? header : { ...header, pax };
}
