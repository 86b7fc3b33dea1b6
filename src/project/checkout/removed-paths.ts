import type { Entry } from "../../api/syntax/project-files/archive.ts";
import { parentsOf } from "./merge-entries.ts";

/** The list must fit into the root's line of the archive. A longer one is replaced by the whole mount. */
const listBytesMax = 12 * 1024;

/**
 * Lists the `removed` paths in the root entry, so that nodes remove them from the volume. The paths that the `stored`
 * archive lists are carried over while they fit, because no task may have started from that archive.
 */
export function withRemovedPaths(
  entries: readonly Entry[],
  removed: readonly string[],
  stored: readonly Entry[],
): readonly Entry[] {
  const candidates = [[...(stored[0]?.removed ?? []), ...removed], removed].map(topmost);
  const fits = (paths: string[]) => Buffer.byteLength(JSON.stringify(paths)) <= listBytesMax;
  const paths = candidates.find(fits) ?? [""];
  if (paths.length === 0) return entries;
  return entries.map((entry) => (entry.path === "" ? { ...entry, removed: paths } : entry));
}

function topmost(paths: readonly string[]): string[] {
  const all = new Set(paths);
  return [...all].filter((path) => !parentsOf(path).some((parent) => all.has(parent)));
}
