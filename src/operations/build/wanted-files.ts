import { closeSync, lstatSync, openSync, readdirSync, readlinkSync } from "node:fs";
import { join, posix } from "node:path";
import { errnoCode, isClusterError } from "../../base/errors.ts";
import type { Dockerignore } from "../../base/file-selection/dockerignore.ts";
import {
  type BytePath,
  bytePathToText,
  type FileTree,
  type Match,
  matchSource,
  type RequestedFiles,
  typeOfStats,
} from "../../base/file-selection/match-source.ts";
import { addedIn, type ContextView } from "./context-view.ts";

/** Whether to list a build context entry. `name` is relative to the context. */
export type IsWanted = (name: string, isFolder: boolean) => boolean;

/**
 * Returns a filter that matches the build's source patterns exactly as the building node will. It also accepts the
 * folders and symlinks traversed to reach a match and, if `withRest` is set, every other readable file.
 */
export function wantedFilesFilter(
  directory: string,
  ignore: Dockerignore,
  { sources, withRest }: RequestedFiles,
  view?: ContextView,
): IsWanted {
  const traversed = new Set<string>();
  const tree = localTree(directory, ignore, traversed, view);
  const filters = new Map<string, Match["filter"][]>();
  for (const source of sources) {
    try {
      for (const { path, filter } of matchSource(tree, source, () => {}))
        filters.set(relativeNameOf(path), [...(filters.get(relativeNameOf(path)) ?? []), filter]);
    } catch (error) {
      // The node will hit the same error, and reports it with the Dockerfile line.
      if (!isClusterError(error)) throw error;
    }
  }
  // An entry matches if a source matched the entry itself, or matched an ancestor with a filter that keeps the entry.
  const isMatched: IsWanted = (name, isFolder) => {
    for (let ancestor = name; ; ancestor = posix.dirname(ancestor)) {
      const below = ancestor === "." ? name : name.slice(ancestor.length + 1);
      const keeps = (filter: Match["filter"]) =>
        !filter || below === "" || filter.keeps(below) || (isFolder && filter.mayKeepBelow(below));
      if (filters.get(ancestor)?.some(keeps)) return true;
      if (ancestor === ".") return false;
    }
  };
  return (name, isFolder) =>
    traversed.has(name) ||
    isMatched(name, isFolder) ||
    (withRest && isReadable(join(directory, name), isFolder));
}

/** A FileTree over the non-ignored files. Records every folder and symlink it visits in `traversed`. */
function localTree(
  directory: string,
  ignore: Dockerignore,
  traversed: Set<string>,
  view?: ContextView,
): FileTree {
  const absolutePathOf = (path: BytePath) => join(directory, relativeNameOf(path));
  return {
    typeOf(path) {
      const name = relativeNameOf(path);
      if (name === ".") return "folder";
      if (ignore.ignores(name) && !ignore.mayIncludeBelow(name)) return undefined;
      try {
        const added = view?.added.get(absolutePathOf(path))?.type;
        // A FileTree distinguishes only folders and links. Regular files are "other".
        const type =
          added === "file" ? "other" : (added ?? typeOfStats(lstatSync(absolutePathOf(path))));
        if (type !== "other") traversed.add(name);
        return type;
      } catch (error) {
        if (["ENOENT", "ENOTDIR"].includes(errnoCode(error) ?? "")) return undefined;
        throw error;
      }
    },
    targetOf: (link) =>
      view?.added.get(absolutePathOf(link))?.content ??
      readlinkSync(absolutePathOf(link), "latin1"),
    namesIn: (folder) => [
      ...(view?.added.has(absolutePathOf(folder))
        ? []
        : readdirSync(absolutePathOf(folder), "latin1")),
      ...addedIn(view, absolutePathOf(folder)).map(({ name }) =>
        Buffer.from(name).toString("latin1"),
      ),
    ],
  };
}

/** Turns "/a/b" into "a/b", and the root into ".". A BytePath has one (latin1) character per byte. */
function relativeNameOf(path: BytePath): string {
  return bytePathToText(path).slice(1) || ".";
}

function isReadable(path: string, isFolder: boolean): boolean {
  try {
    if (isFolder || lstatSync(path).isFile())
      closeSync(openSync(isFolder ? `${path}/.` : path, "r"));
    return true;
  } catch {
    return false;
  }
}
