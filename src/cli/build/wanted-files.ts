import { closeSync, lstatSync, openSync, readdirSync, readlinkSync } from "node:fs";
import { join, posix } from "node:path";
import { errnoCode, isClusterError } from "../../base/errors.ts";
import type { Dockerignore } from "../../base/file-selection/dockerignore.ts";
import {
  type BytePath,
  type FileTree,
  type Match,
  matchSource,
  textOf,
  typeOfStats,
  type WantedFiles,
} from "../../base/file-selection/match-source.ts";
import { addedIn, type ContextView } from "./context-view.ts";

/** Whether an entry of a context is to be listed. Its name is relative. */
export type IsWanted = (name: string, isFolder: boolean) => boolean;

/** Selects in a folder as the node will. The node needs the matches, and the folders and links that lead to them. */
export function wantedIn(
  directory: string,
  ignore: Dockerignore,
  { sources, withRest }: WantedFiles,
  view?: ContextView,
): IsWanted {
  const passed = new Set<string>();
  const tree = localTree(directory, ignore, passed, view);
  const filters = new Map<string, Match["filter"][]>();
  for (const source of sources) {
    try {
      for (const { path, filter } of matchSource(tree, source, () => {}))
        filters.set(nameOf(path), [...(filters.get(nameOf(path)) ?? []), filter]);
    } catch (error) {
      // The node meets the same mistake, and names its line of the Dockerfile.
      if (!isClusterError(error)) throw error;
    }
  }
  const isMatched: IsWanted = (name, isFolder) => {
    for (let top = name; ; top = posix.dirname(top)) {
      const below = top === "." ? name : name.slice(top.length + 1);
      const keeps = (filter: Match["filter"]) =>
        !filter || below === "" || filter.keeps(below) || (isFolder && filter.mayKeepBelow(below));
      if (filters.get(top)?.some(keeps)) return true;
      if (top === ".") return false;
    }
  };
  return (name, isFolder) =>
    passed.has(name) ||
    isMatched(name, isFolder) ||
    (withRest && isReadable(join(directory, name), isFolder));
}

/** The folder without what is ignored. It adds each folder and link that is looked at to `passed`. */
function localTree(
  directory: string,
  ignore: Dockerignore,
  passed: Set<string>,
  view?: ContextView,
): FileTree {
  const placeOf = (path: BytePath) => join(directory, nameOf(path));
  return {
    typeOf(path) {
      const name = nameOf(path);
      if (name === ".") return "folder";
      if (ignore.ignores(name) && !ignore.mayIncludeBelow(name)) return undefined;
      try {
        const added = view?.added.get(placeOf(path))?.type;
        const type = added === "file" ? "other" : (added ?? typeOfStats(lstatSync(placeOf(path))));
        if (type !== "other") passed.add(name);
        return type;
      } catch (error) {
        if (["ENOENT", "ENOTDIR"].includes(errnoCode(error) ?? "")) return undefined;
        throw error;
      }
    },
    targetOf: (link) =>
      view?.added.get(placeOf(link))?.content ?? readlinkSync(placeOf(link), "latin1"),
    namesIn: (folder) => [
      ...(view?.added.has(placeOf(folder)) ? [] : readdirSync(placeOf(folder), "latin1")),
      ...addedIn(view, placeOf(folder)).map(({ name }) => Buffer.from(name).toString("latin1")),
    ],
  };
}

function nameOf(path: BytePath): string {
  return textOf(path).slice(1) || ".";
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
