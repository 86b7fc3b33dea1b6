import type { BigIntStats } from "node:fs";
import koffi from "koffi";
import { systemError } from "./linux.ts";
import { cString } from "./open-in-root.ts";

const atCurrentFolder = -100;
const atSymlinkNoFollow = 0x100;
const secondNs = 1_000_000_000n;

const sysUtimensat = koffi
  .load(null)
  .func("int utimensat(int folder, const char *path, const void *times, int flags)");

/** Like `lutimesSync`, which cannot set nanoseconds. */
export function setFileTimes(
  path: string | Buffer,
  { atimeNs, mtimeNs }: Pick<BigIntStats, "atimeNs" | "mtimeNs">,
): void {
  const times = BigInt64Array.from([atimeNs, mtimeNs].flatMap(timespecOf));
  if (sysUtimensat(atCurrentFolder, cString(path), times, atSymlinkNoFollow) !== 0)
    throw systemError("set the times of a file");
}

// The nanoseconds are positive also before 1970.
function timespecOf(ns: bigint): bigint[] {
  const rest = ((ns % secondNs) + secondNs) % secondNs;
  return [(ns - rest) / secondNs, rest];
}
