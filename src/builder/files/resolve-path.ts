import { constants, fstatSync, readlinkSync, type Stats } from "node:fs";
import { invalidArgument } from "../../base/errors.ts";
import {
  type BytePath,
  bytesOf,
  type FileTree,
  followLinks,
  textOf,
  toBytePath,
  typeOfStats,
} from "../../base/file-selection/match-source.ts";
import { closeOpened, openInRoot, openPathOnly } from "../../base/kernel/open-in-root.ts";

export interface Resolved {
  /** Absolute within the root, and free of symbolic links and "..". */
  readonly path: string;
  /** Undefined if there is no such file yet. */
  readonly stats: Stats | undefined;
}

/**
 * Follows the symbolic links of a path as a process with this root folder would, also those that lead to nothing. While
 * nothing changes the root, `root + path` is then safe to use on the host. Throws INVALID_ARGUMENT for a loop of links.
 */
export function resolveInRoot(root: string, path: string): Resolved {
  const found = resolveBytePath(root, toBytePath(path));
  const text = textOf(found.path);
  // As a text, such a name would be that of another file, which may be a link.
  if (toBytePath(text) === found.path) return { ...found, path: text };
  throw invalidArgument(`${path} leads to a name that is not UTF-8`);
}

/** The same for a `BytePath`. */
export function resolveBytePath(root: string, path: BytePath): Resolved {
  const resolved = followLinks(linksIn(root), path);
  return { path: resolved, stats: statInRoot(root, resolved) };
}

/** The types and links of the files inside a root. */
export function linksIn(root: string): Omit<FileTree, "namesIn"> {
  return {
    typeOf: (path) => typeOfStats(statInRoot(root, path)),
    targetOf: (link) => readlinkSync(Buffer.concat([Buffer.from(root), bytesOf(link)]), "latin1"),
  };
}

/** The metadata of a file inside a root. A symbolic link at the end of the path is not followed. */
export function statInRoot(root: string, path: BytePath): Stats | undefined {
  const fd = openInRoot(root, bytesOf(path), openPathOnly | constants.O_NOFOLLOW);
  if (fd === undefined) return undefined;
  try {
    return fstatSync(fd);
  } finally {
    closeOpened(fd);
  }
}
