import type { Stats } from "node:fs";
import { posix } from "node:path";
import { invalidArgument } from "../errors.ts";
import { Glob, hasWildcard, PathFilter } from "./glob.ts";

/** The limit that Linux has for the symbolic links in one path. */
const linksMax = 40;

/** A path with one character for each byte, since the names of files need not be UTF-8. */
export type BytePath = string;

export const toBytePath = (text: string): BytePath => Buffer.from(text).toString("latin1");
export const bytesOf = (path: BytePath): Buffer => Buffer.from(path, "latin1");
export const textOf = (path: BytePath): string => bytesOf(path).toString();

/** A source of COPY or ADD with the flags of its instruction, or that of a mount. */
export interface SourcePattern {
  readonly path: string;
  readonly parents: boolean;
  readonly exclude: readonly string[];
  /** The path of a mount has no wildcards. */
  readonly isLiteral?: boolean;
}

/** What a build wants of a context. */
export interface WantedFiles {
  readonly sources: readonly SourcePattern[];
  /** Asks for all other files too, as far as they can be read. */
  readonly withRest: boolean;
}

/** Files below a root. All paths are absolute within it, and lead through no link. */
export interface FileTree {
  typeOf(path: BytePath): "folder" | "link" | "other" | undefined;
  targetOf(link: BytePath): BytePath;
  namesIn(folder: BytePath): BytePath[];
}

/** A file or folder that a source stands for. */
export interface Match {
  /** Free of symbolic links. */
  readonly path: BytePath;
  /** The name that a file gets in a folder: that by which it was found, even if it was a link. */
  readonly name: BytePath;
  readonly isFolder: boolean;
  /** For the paths below a folder. Undefined keeps them all. */
  readonly filter?: PathFilter | undefined;
}

/** Hears of a path that does not exist: one that is to be read, or the folder before a wildcard. */
export type OnMissing = (path: BytePath, isBeforeWildcard: boolean) => void;

/** Finds what a source stands for. A wildcard need not match. Throws INVALID_ARGUMENT. */
export function matchSource(tree: FileTree, source: SourcePattern, onMissing: OnMissing): Match[] {
  const { path, only } = source.parents
    ? splitAtPivot(source.path)
    : { path: clean(source.path), only: "" };
  const isFiltered = only !== "" || source.exclude.length > 0;
  const filter = isFiltered ? new PathFilter(source.exclude, only) : undefined;
  const matchOf = (found: BytePath): Match[] => {
    const real = followLinks(tree, found);
    const type = tree.typeOf(real);
    if (type)
      return [{ path: real, name: posix.basename(found), isFolder: type === "folder", filter }];
    onMissing(found, false);
    return [];
  };
  if (!source.isLiteral && hasWildcard(path)) {
    return expandWildcards(tree, path, onMissing)
      .flatMap(matchOf)
      .filter(({ isFolder, name }) => isFolder || (filter?.keeps(textOf(name)) ?? true));
  }
  const matches = matchOf(toBytePath(path));
  if (matches[0] && only !== "" && !hasWildcard(only))
    checkKept(tree, posix.join(matches[0].path, toBytePath(only)), onMissing);
  return matches;
}

/**
 * Follows the symbolic links of a path as a process with this root folder would, also those that lead to nothing.
 * Throws INVALID_ARGUMENT for a loop of links.
 */
export function followLinks(tree: Omit<FileTree, "namesIn">, path: BytePath): BytePath {
  const pending = path.split("/");
  let parts: BytePath[] = [];
  let links = 0;
  for (let part = pending.shift(); part !== undefined; part = pending.shift()) {
    if (part === "..") parts.pop();
    if (part === "" || part === "." || part === "..") continue;
    const next = ["", ...parts, part].join("/");
    if (tree.typeOf(next) !== "link") {
      parts.push(part);
      continue;
    }
    links += 1;
    if (links > linksMax) {
      const message = `${textOf(path)} leads through more than ${linksMax} symbolic links`;
      throw invalidArgument(message);
    }
    const target = tree.targetOf(next);
    if (target.startsWith("/")) parts = [];
    pending.unshift(...target.split("/"));
  }
  return `/${parts.join("/")}`;
}

export function typeOfStats(stats: Stats | undefined): ReturnType<FileTree["typeOf"]> {
  return stats && (stats.isDirectory() ? "folder" : stats.isSymbolicLink() ? "link" : "other");
}

// With --parents, the part of a path after "/./" is kept, or else all of it.
function splitAtPivot(written: string): { path: string; only: string } {
  const pivot = Math.max(0, written.indexOf("/./"));
  return { path: clean(written.slice(0, pivot)), only: clean(written.slice(pivot)).slice(1) };
}

// A filter follows no links, so it would silently leave out a path that leads through one.
function checkKept(tree: FileTree, path: BytePath, onMissing: OnMissing): void {
  const parent = followLinks(tree, posix.dirname(path));
  if (tree.typeOf(posix.join(parent, posix.basename(path))) === undefined) onMissing(path, false);
  if (parent === posix.dirname(path)) return;
  const message = `--parents cannot keep ${textOf(path)}, which leads through a symbolic link; name its real path`;
  throw invalidArgument(message);
}

// Links are followed before the first wildcard, but not after it.
function expandWildcards(tree: FileTree, pattern: string, onMissing: OnMissing): BytePath[] {
  const parts = pattern.split("/");
  const first = parts.findIndex(hasWildcard);
  const fixed = toBytePath(parts.slice(0, first).join("/"));
  const base = followLinks(tree, fixed);
  if (tree.typeOf(base) === undefined) onMissing(fixed, true);
  let paths = [base];
  for (const part of parts.slice(first)) {
    const glob = new Glob(part);
    paths = paths
      .filter((path) => tree.typeOf(path) === "folder")
      .flatMap((folder) =>
        tree
          .namesIn(folder)
          .filter((name) => glob.matches(textOf(name)))
          .sort((a, b) => (a < b ? -1 : 1))
          .map((name) => posix.join(folder, name)),
      );
  }
  return paths;
}

function clean(path: string): string {
  return posix.resolve("/", path);
}
