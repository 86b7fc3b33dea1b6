import { readFile } from "node:fs/promises";

/** Lists the binary and libraries of a process that an upgrade has replaced on disk. */
export async function listReplacedBinaries(pid: string): Promise<string[]> {
  return parseReplacedBinaries(await readFile(`/proc/${pid}/maps`, "utf8").catch(() => ""));
}

/** Parses /proc/PID/maps. Filters by name, because JIT-compiled code can be mapped from deleted files too. */
export function parseReplacedBinaries(maps: string): string[] {
  const deleted = [...maps.matchAll(/^\S+ r-xp [^/\n]+(\/.*) \(deleted\)$/gm)];
  const paths = new Set(deleted.map(([, path = ""]) => path));
  return [...paths].filter((path) => /(\/haproxy|\.so\b)[^/]*$/.test(path));
}
