import { closeSync, constants, existsSync, fstatSync, type Stats } from "node:fs";
import { readlink } from "node:fs/promises";
import { posix } from "node:path";
import { ClusterError } from "../../base/errors.ts";
import { readMountTable } from "../../base/kernel/mount-table.ts";
import { openInRoot, openPathOnly } from "../../base/kernel/open-in-root.ts";
import { isRemote } from "../../base/user-paths/remote-mounts.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import type { RemappedUsers } from "../../runtime/userns/id-map.ts";

/** A path in a container. It must be resolved with `openInRoot`, with `root` as the root folder. */
export interface RootedPath {
  readonly root: string;
  /** Absolute. */
  readonly path: string;
  readonly isReadOnly: boolean;
  /** Whether a file server can be reached from `root`, so that the daemon must not resolve the path itself. */
  readonly mayBlock?: boolean;
  /** Set when the host sees other owners of the files than the container does. */
  readonly users?: RemappedUsers | undefined;
}

/** The metadata of a file. Symbolic links are not followed. */
export interface PathStat {
  readonly name: string;
  readonly sizeBytes: number;
  readonly mode: number;
  readonly modifiedAtMs: number;
  /** The absolute target of a symbolic link; else "". */
  readonly linkTarget: string;
}

/**
 * Finds a path of a container on the host. The mounts of a container that does not run are not there, so a path below
 * one is looked up in the mount's source.
 */
export async function rootedPath(
  runtime: ContainerRuntime,
  id: string,
  requestedPath: string,
): Promise<RootedPath> {
  const path = posix.resolve("/", requestedPath);
  const { mounts, readOnly } = runtime.spec(id);
  const above = mounts
    .filter(({ target }) => path === target || path.startsWith(`${target}/`))
    .sort((a, b) => b.target.length - a.target.length)[0];
  const isReadOnly = above?.readOnly ?? readOnly;
  // The user has mounted a file, and does not mean the link that stands for it.
  if (above?.linkTo && above.target === path) {
    const { dir, base } = posix.parse(above.linkTo);
    return { root: dir, path: `/${base}`, isReadOnly };
  }
  const root = await runtime.reusable.rootfs(id);
  const isRunning = runtime.info(id).state === "running";
  if (!isRunning && above === undefined && posix.dirname(path) === "/etc") {
    // The container's last run has left its hosts, hostname and resolv.conf there.
    const etc = {
      root: runtime.reusable.etcFolder(id),
      path: `/${posix.basename(path)}`,
      isReadOnly,
    };
    if (existsSync(etc.root + etc.path)) return etc;
  }
  if (isRunning || above?.type !== "bind") {
    const mayBlock = await seesFileServer(runtime.info(id).pid);
    return { root, path, isReadOnly, mayBlock, users: runtime.reusable.usersOf(id) };
  }
  const rest = path.slice(above.target.length) || "/";
  // Links in the source can lead to any mount of the host.
  const mayBlock = !above.isManaged && (await seesFileServer("self"));
  return { root: above.source, path: rest, isReadOnly, mayBlock };
}

// A container that has exited has pid 0, and no mounts.
async function seesFileServer(pid: number | "self"): Promise<boolean> {
  return pid !== 0 && (await readMountTable(pid).catch(() => [])).some(isRemote);
}

/** Returns a descriptor of a path below `root`, which the caller closes. Throws NOT_FOUND, which names it as `shown`. */
export function openPath(
  root: string,
  path: string | Buffer,
  flags: number,
  shown: string,
): number {
  const fd = openInRoot(root, path, flags | openPathOnly);
  if (fd !== undefined) return fd;
  throw new ClusterError("NOT_FOUND", `Could not find the file ${shown} in container`, {
    details: { missing: "file" },
  });
}

/** Opens a path of a container, and calls `use` with a path on the host for the opened file. Throws NOT_FOUND. */
export async function withOpened<T>(
  { root, path }: RootedPath,
  flags: number,
  use: (hostPath: string, stat: Stats) => Promise<T>,
): Promise<T> {
  const fd = openPath(root, path, flags, path);
  try {
    return await use(`/proc/${process.pid}/fd/${fd}`, fstatSync(fd));
  } finally {
    closeSync(fd);
  }
}

/** Reads the metadata of a path. Throws NOT_FOUND. */
export async function statRooted(rooted: RootedPath, path: string): Promise<PathStat> {
  return await withOpened(rooted, constants.O_NOFOLLOW, async (_hostPath, stat) => {
    const name = posix.basename(path) || "/";
    const linkTarget = stat.isSymbolicLink() ? await targetOf(rooted) : "";
    const { size, mode, mtimeMs } = stat;
    return { name, sizeBytes: size, mode, modifiedAtMs: mtimeMs, linkTarget };
  });
}

async function targetOf(rooted: RootedPath): Promise<string> {
  const parent = posix.dirname(rooted.path);
  return await withOpened({ ...rooted, path: parent }, 0, async (hostPath) => {
    const target = await readlink(`${hostPath}/${posix.basename(rooted.path)}`);
    return posix.resolve(parent, target);
  });
}
