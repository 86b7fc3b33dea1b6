import { closeSync, lstatSync, readdirSync } from "node:fs";
import { posix } from "node:path";
import { ClusterError } from "../../base/errors.ts";
import { Glob, hasWildcard, PathFilter } from "../../base/file-selection/glob.ts";
import type { SourceRoot } from "./file-operations.ts";
import { inFolder, openFolder } from "./open-folders.ts";
import { type BytePath, resolveBytePath, statInRoot, textOf, toBytePath } from "./resolve-path.ts";

/** A file or folder that a step reads. */
export interface Selected {
  readonly root: SourceRoot;
  /** Free of symbolic links. */
  readonly path: BytePath;
  /** The name that a file gets in a folder: that by which it was found, even if it was a link. */
  readonly name: BytePath;
  readonly isFolder: boolean;
  /** For the paths below a folder. Undefined keeps them all. */
  readonly filter?: PathFilter | undefined;
}

export interface SelectOptions {
  readonly parents: boolean;
  readonly exclude: readonly string[];
  /** Throws when the work is to stop. */
  readonly check: () => void;
  readonly warn: (text: string) => void;
}

/** Finds a path that has no wildcards, and follows its links. Throws NOT_FOUND. */
export function selectPath(root: SourceRoot, path: BytePath): Selected {
  const { path: resolved, stats } = resolveBytePath(root.folder, path);
  if (stats === undefined) throw missing(root, path);
  return { root, path: resolved, name: posix.basename(path), isFolder: stats.isDirectory() };
}

/** Finds what one source of COPY or ADD stands for. A wildcard need not match. Throws NOT_FOUND and INVALID_ARGUMENT. */
export function selectSources(
  root: SourceRoot,
  written: string,
  options: SelectOptions,
): Selected[] {
  const { path, only } = options.parents
    ? splitAtPivot(written)
    : { path: clean(written), only: "" };
  const isFiltered = only !== "" || options.exclude.length > 0;
  const filter = isFiltered ? new PathFilter(options.exclude, only) : undefined;
  if (hasWildcard(path)) {
    return expandWildcards(root, path, options)
      .map((match) => ({ ...selectPath(root, match), filter }))
      .filter(({ isFolder, name }) => isFolder || (filter?.keeps(textOf(name)) ?? true));
  }
  const selected = selectPath(root, toBytePath(path));
  if (only !== "" && !hasWildcard(only)) mustBeBelow(selected, toBytePath(only));
  return [{ ...selected, filter }];
}

// With --parents, the part of a path after "/./" is kept, or else all of it.
function splitAtPivot(written: string): { path: string; only: string } {
  const pivot = Math.max(0, written.indexOf("/./"));
  return { path: clean(written.slice(0, pivot)), only: clean(written.slice(pivot)).slice(1) };
}

// A filter follows no links, so it would silently leave out a path that leads through one.
function mustBeBelow({ root, path: top }: Selected, below: BytePath): void {
  const path = posix.join(top, below);
  if (statInRoot(root.folder, path) === undefined) throw missing(root, path);
  if (resolveBytePath(root.folder, posix.dirname(path)).path === posix.dirname(path)) return;
  const message = `--parents cannot keep ${textOf(path)}, which leads through a symbolic link; name its real path`;
  throw new ClusterError("INVALID_ARGUMENT", message);
}

// Links are followed before the first wildcard, but not after it.
function expandWildcards(root: SourceRoot, pattern: string, options: SelectOptions): BytePath[] {
  const parts = pattern.split("/");
  const first = parts.findIndex(hasWildcard);
  const fixed = toBytePath(parts.slice(0, first).join("/"));
  const base = resolveBytePath(root.folder, fixed);
  if (base.stats === undefined) {
    // A client that sends only the matches leaves out a folder without any.
    if (!root.isContext) throw missing(root, fixed);
    options.warn(`nothing in the build context matches ${pattern.slice(1)}`);
  }
  let paths = base.stats?.isDirectory() ? [base.path] : [];
  for (const [index, part] of [...parts.entries()].slice(first)) {
    const glob = new Glob(part);
    paths = paths.flatMap((folder) => {
      options.check();
      const fd = openFolder(root.folder, folder);
      try {
        return readdirSync(inFolder(fd, "."), "latin1")
          .filter((name) => glob.matches(textOf(name)))
          .filter(
            (name) => index === parts.length - 1 || lstatSync(inFolder(fd, name)).isDirectory(),
          )
          .sort()
          .map((name) => posix.join(folder, name));
      } finally {
        closeSync(fd);
      }
    });
  }
  return paths;
}

function clean(path: string): string {
  return posix.resolve("/", path);
}

function missing({ isContext }: SourceRoot, path: BytePath): ClusterError {
  const where = isContext ? " in the build context; check the path and .dockerignore" : "";
  return new ClusterError("NOT_FOUND", `"${textOf(path)}": no such file or directory${where}`);
}
