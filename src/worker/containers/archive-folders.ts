import {
  closeSync,
  constants,
  fstatSync,
  lchownSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readlinkSync,
  rmdirSync,
  unlinkSync,
  utimesSync,
} from "node:fs";
import { posix } from "node:path";
import { invalidArgument } from "../../base/errors.ts";
import { closeOpened, openInRoot, openPathOnly } from "../../base/kernel/open-in-root.ts";
import { encodePath } from "../../base/tar/file-names.ts";
import type { Owner } from "../../runtime/userns/id-map.ts";
import { openPath } from "./container-path.ts";

/** An open folder, which a running container cannot swap for a symbolic link. */
export interface OpenFolder {
  /** Below /proc/self/fd. */
  readonly hostPath: string;
  readonly device: number;
  /** The same for all paths that lead to the folder. */
  readonly id: string;
  readonly owner: Owner;
}

/** Opens folders inside a root, by their absolute paths there, and keeps them open for further entries of an archive. */
export class ArchiveFolders {
  readonly #root: string;
  readonly #byPath = new Map<string, OpenFolder>();
  readonly #descriptors: number[] = [];

  constructor(root: string) {
    this.#root = root;
  }

  get openCount(): number {
    return this.#descriptors.length;
  }

  /** Throws NOT_FOUND. */
  open(path: string): OpenFolder {
    return (
      this.#byPath.get(path) ?? this.#keep(path, openPath(this.#root, encodePath(path), 0, path))
    );
  }

  /** Like `open`, but creates missing folders. With "parent", each gets the owner of the folder that contains it. */
  ensure(path: string, owner: Owner | "parent" | undefined): OpenFolder {
    const known = this.#byPath.get(path);
    if (known !== undefined) return known;
    const fd = openInRoot(this.#root, encodePath(path), openPathOnly);
    if (fd !== undefined) return this.#keep(path, fd);
    const parent = this.ensure(posix.dirname(path), owner);
    const created = encodePath(`${parent.hostPath}/${posix.basename(path)}`);
    if (lstatSync(created, { throwIfNoEntry: false })?.isSymbolicLink()) {
      throw invalidArgument(
        `${path} is a symbolic link to "${readlinkSync(created)}", which does not exist in the container or volume; copy to the real path instead`,
      );
    }
    mkdirSync(created, { mode: 0o755 });
    const ids = owner === "parent" ? parent.owner : owner;
    if (ids !== undefined) lchownSync(created, ids.uid, ids.gid);
    return this.open(path);
  }

  /** Does nothing if the folder has been removed or replaced. */
  setTime(path: string, time: Date): void {
    const flags = openPathOnly | constants.O_DIRECTORY | constants.O_NOFOLLOW;
    const fd = openInRoot(this.#root, encodePath(path), flags);
    if (fd === undefined) return;
    try {
      utimesSync(`/proc/self/fd/${fd}`, time, time);
    } finally {
      closeOpened(fd);
    }
  }

  /** Call this after removing a folder or a symbolic link, which changes where paths lead. */
  forgetPaths(): void {
    this.#byPath.clear();
  }

  /** Closes all folders, so their host paths must not be used again. */
  close(): void {
    this.forgetPaths();
    for (const fd of this.#descriptors.splice(0)) closeOpened(fd);
  }

  #keep(path: string, fd: number): OpenFolder {
    this.#descriptors.push(fd);
    const stats = fstatSync(fd, { bigint: true });
    if (!stats.isDirectory()) throw invalidArgument("extraction point is not a directory");
    const folder = {
      hostPath: `/proc/self/fd/${fd}`,
      device: Number(stats.dev),
      id: `${stats.dev}:${stats.ino}`,
      owner: { uid: Number(stats.uid), gid: Number(stats.gid) },
    };
    this.#byPath.set(path, folder);
    return folder;
  }
}

/** Removes a folder with its content. Unlike with `rmSync`, a subfolder that becomes a link meanwhile is not entered. */
export function removeFolder(path: Buffer): void {
  const fd = openSync(path, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    const prefix = Buffer.from(`/proc/self/fd/${fd}/`);
    for (const name of readdirSync(prefix, "buffer")) {
      const child = Buffer.concat([prefix, name]);
      if (lstatSync(child).isDirectory()) removeFolder(child);
      else unlinkSync(child);
    }
  } finally {
    closeSync(fd);
  }
  rmdirSync(path);
}
