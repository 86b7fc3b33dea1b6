import { constants, fstatSync, readlinkSync, type Stats } from "node:fs";
import { ClusterError } from "../../base/errors.ts";
import { closeOpened, openInRoot, openPathOnly } from "../../base/kernel/open-in-root.ts";

/** The limit that Linux has for the symbolic links in one path. */
const linksMax = 40;

/** A path with one character for each byte, since the names of files need not be UTF-8. */
export type BytePath = string;

export const toBytePath = (text: string): BytePath => Buffer.from(text).toString("latin1");
export const bytesOf = (path: BytePath): Buffer => Buffer.from(path, "latin1");
export const textOf = (path: BytePath): string => bytesOf(path).toString();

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
  throw new ClusterError("INVALID_ARGUMENT", `${path} leads to a name that is not UTF-8`);
}

/** The same for a `BytePath`. */
export function resolveBytePath(root: string, path: BytePath): Resolved {
  const pending = path.split("/");
  let parts: BytePath[] = [];
  let links = 0;
  for (let part = pending.shift(); part !== undefined; part = pending.shift()) {
    if (part === "..") parts.pop();
    if (part === "" || part === "." || part === "..") continue;
    const isLink = statInRoot(root, [...parts, part].join("/"))?.isSymbolicLink() === true;
    if (!isLink) {
      parts.push(part);
      continue;
    }
    links += 1;
    if (links > linksMax) {
      const message = `${textOf(path)} leads through more than ${linksMax} symbolic links`;
      throw new ClusterError("INVALID_ARGUMENT", message);
    }
    const link = Buffer.concat([Buffer.from(root), bytesOf(["", ...parts, part].join("/"))]);
    const target = readlinkSync(link, "latin1");
    if (target.startsWith("/")) parts = [];
    pending.unshift(...target.split("/"));
  }
  const resolved = `/${parts.join("/")}`;
  return { path: resolved, stats: statInRoot(root, resolved) };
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
