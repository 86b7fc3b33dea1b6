import { readFile } from "node:fs/promises";

/** The program and the libraries that a process runs, and that an update has replaced on the disk. */
export async function replacedCode(pid: string): Promise<string[]> {
  return replacedIn(await readFile(`/proc/${pid}/maps`, "utf8").catch(() => ""));
}

/** Pure: the same from the text of /proc/PID/maps. Code that was compiled at run time may lie in deleted files too. */
export function replacedIn(maps: string): string[] {
  const deleted = [...maps.matchAll(/^\S+ r-xp [^/\n]+(\/.*) \(deleted\)$/gm)];
  const paths = new Set(deleted.map(([, path = ""]) => path));
  return [...paths].filter((path) => /(\/haproxy|\.so\b)[^/]*$/.test(path));
}
