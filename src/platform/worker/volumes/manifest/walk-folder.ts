import { closeSync, constants, lstatSync, openSync, readdirSync, type Stats } from "node:fs";
import koffi from "koffi";
import { closeOpened } from "../../../../base/kernel/open-in-root.ts";

const sysOpenTree = 428;
const atCurrentFolder = -100;
/** OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC */
const cloneMount = 0o2000001;
const syscall3 = koffi
  .load(null)
  .func("long syscall(long number, int folder, const char *path, unsigned int flags)");

export interface WalkedFile {
  /** Relative to the top folder, whose path is "". Latin-1. */
  readonly path: string;
  /** For system calls, until the walk continues. It stays in the tree even if a parent is swapped for a symlink. */
  readonly location: Buffer;
  readonly stats: Stats;
}

/**
 * Visits a folder and everything below it, depth-first with sorted names. It blocks, and holds the names in the folders
 * of the current path. Like rsync in its jail, it does not see file systems that are mounted inside the folder.
 */
export function* walkFolder(folder: string): Generator<WalkedFile> {
  const tree = Number(syscall3(sysOpenTree, atCurrentFolder, folder, cloneMount));
  // Only root can clone a mount.
  const top = Buffer.from(tree < 0 ? `${folder}/.` : `/proc/self/fd/${tree}/.`);
  const parents: { fd: number; prefix: string; names: string[] }[] = [];
  try {
    for (let [path, location] = ["", top]; ; ) {
      const stats = lstatSync(location);
      yield { path, location, stats };
      if (stats.isDirectory()) {
        const fd = openSync(location, constants.O_DIRECTORY | constants.O_NOFOLLOW);
        const parent = { fd, prefix: path && `${path}/`, names: [] as string[] };
        parents.push(parent);
        parent.names = readdirSync(`/proc/self/fd/${fd}`, "latin1").sort().reverse();
      }
      let parent = parents.at(-1);
      for (; parent?.names.length === 0; parent = parents.at(-1)) {
        closeSync(parent.fd);
        parents.pop();
      }
      if (parent === undefined) return;
      const name = parent.names.pop();
      path = parent.prefix + name;
      location = Buffer.from(`/proc/self/fd/${parent.fd}/${name}`, "latin1");
    }
  } finally {
    for (const { fd } of parents) closeSync(fd);
    if (tree >= 0) closeOpened(tree);
  }
}
