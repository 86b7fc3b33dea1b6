import {
  chmodSync,
  closeSync,
  constants,
  lchownSync,
  lstatSync,
  mkdirSync,
  openSync,
} from "node:fs";
import { posix } from "node:path";
import { getSystemErrorMap } from "node:util";
import type { Owner } from "../../api/syntax/project-files/archive.ts";
import {
  ClusterError,
  errnoCode,
  errorMessage,
  failedPrecondition,
  isShortage,
} from "../../base/errors.ts";
import { type BytePath, bytesOf, textOf } from "../../base/file-selection/match-source.ts";
import { closeOpened, openInRoot, openPathOnly } from "../../base/kernel/open-in-root.ts";
import { resolveBytePath, statInRoot } from "./resolve-path.ts";

// Files are reached only by one name in an open folder. The kernel has found that folder inside its root, or by one
// name in another such folder, so no symbolic link can lead to the host.

const { O_DIRECTORY, O_NOFOLLOW } = constants;

export type HostPath = string | Buffer;

/** The path on the host of a name in an open folder. */
export function inFolder(fd: number, name: BytePath): HostPath {
  const path = `/proc/self/fd/${fd}/${name}`;
  return /[\x80-\xff]/.test(name) ? bytesOf(path) : path;
}

/** Opens a folder inside a root. The caller must close it. Throws NOT_FOUND. */
export function openFolder(root: string, path: BytePath): number {
  const fd = openInRoot(root, bytesOf(path), openPathOnly | O_DIRECTORY);
  if (fd === undefined) throw new ClusterError("NOT_FOUND", `${textOf(path)} is not a folder`);
  try {
    return openChild(inFolder(fd, "."));
  } finally {
    closeOpened(fd);
  }
}

/** Opens a folder that `inFolder` has named. */
export function openChild(path: HostPath): number {
  return openSync(path, openPathOnly | O_DIRECTORY | O_NOFOLLOW);
}

/** Calls `use` with the path on the host of a file inside a root. The file itself may be a link, or missing. */
export function withHostPath<T>(root: string, path: BytePath, use: (at: HostPath) => T): T {
  const fd = openFolder(root, posix.dirname(path));
  try {
    return use(inFolder(fd, posix.basename(path) || "."));
  } finally {
    closeSync(fd);
  }
}

/** Creates a folder and its parents as far as they are missing. Returns its path without symbolic links. */
export function makeFolders(root: string, path: BytePath, owner: Owner | undefined): BytePath {
  const resolved = resolveBytePath(root, path);
  if (resolved.stats?.isDirectory()) return resolved.path;
  let folder = "";
  for (const name of resolved.path.split("/").slice(1)) {
    folder += `/${name}`;
    const found = statInRoot(root, folder);
    if (found?.isDirectory()) continue;
    if (found !== undefined) {
      const message = `cannot create the folder ${textOf(path)}: ${textOf(folder)} is not a directory`;
      throw failedPrecondition(message);
    }
    withHostPath(root, folder, (at) => {
      mkdirSync(at, 0o755);
      if (owner !== undefined) lchownSync(at, owner.uid, owner.gid);
      // The daemon's umask does not count, but the bit setgid of the parent does.
      chmodSync(at, 0o755 | (lstatSync(at).mode & 0o2000));
    });
  }
  return resolved.path;
}

/** Words an error of the system without the host's paths, which Node puts into its messages. */
export function fileError(what: string, error: unknown): ClusterError {
  if (error instanceof ClusterError) return error;
  const known = [...getSystemErrorMap().values()].find(([name]) => name === errnoCode(error));
  const code = isShortage(error) ? "RESOURCE_EXHAUSTED" : "FAILED_PRECONDITION";
  return new ClusterError(code, `${what}: ${known?.[1] ?? errorMessage(error)}`, { cause: error });
}
