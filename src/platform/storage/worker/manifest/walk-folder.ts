import { closeSync, constants, lstatSync, openSync, readdirSync, type Stats } from "node:fs";
import koffi from "koffi";
import { systemError } from "../../../../base/kernel/linux.ts";
import { closeOpened } from "../../../../base/kernel/open-in-root.ts";
import { byText } from "../../../../base/lists.ts";

const sysOpenTree = 428;
const atCurrentFolder = -100;
/** OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC */
const cloneMount = 0o2000001;
const cloneFs = 0x200;

const libc = koffi.load(null);
const syscall3 = libc.func(
  "long syscall(long number, int folder, const char *path, unsigned int flags)",
);
const sysUnshare = libc.func("int unshare(int flags)");
const sysFchdir = libc.func("int fchdir(int fd)");

export interface WalkedFile {
  /** Relative to the top folder, whose path is "". Latin-1. */
  readonly path: string;
  /** For synchronous system calls, until the walk continues. */
  readonly location: string | Buffer;
  readonly stats: Stats;
}

interface OpenFolder {
  readonly fd: number;
  readonly prefix: string;
  /** The names that remain to be visited, last first. */
  names: string[];
}

/**
 * Visits a folder and everything below it, depth-first with sorted names. Like rsync in its jail, it does not see file
 * systems that are mounted inside the folder, and no symlink can lead it outside.
 *
 * It needs a worker thread of its own: it blocks, and changes the thread's working folder, because looking up a single
 * name takes less than half the time of a path.
 */
export function* walkFolder(folder: string): Generator<WalkedFile> {
  if (sysUnshare(cloneFs) !== 0) throw systemError("give a thread its own working folder");
  const tree = Number(syscall3(sysOpenTree, atCurrentFolder, folder, cloneMount));
  // Only root can clone a mount.
  let location: string | Buffer = tree < 0 ? `${folder}/.` : `/proc/self/fd/${tree}/.`;
  let path = "";
  const parents: OpenFolder[] = [];
  try {
    for (;;) {
      const stats = lstatSync(location);
      yield { path, location, stats };
      if (stats.isDirectory()) enter(parents, location, path);
      const parent = leaveFinished(parents);
      const name = parent?.names.pop();
      if (parent === undefined || name === undefined) return;
      path = parent.prefix + name;
      location = /[\x80-\xff]/.test(name) ? Buffer.from(name, "latin1") : name;
    }
  } finally {
    for (const { fd } of parents) closeSync(fd);
    if (tree >= 0) closeOpened(tree);
  }
}

function enter(parents: OpenFolder[], location: string | Buffer, path: string): void {
  const fd = openSync(location, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  const folder: OpenFolder = { fd, prefix: path && `${path}/`, names: [] };
  parents.push(folder);
  changeTo(folder);
  folder.names = readdirSync(".", "latin1").sort((a, b) => byText(b, a));
}

// Returns the innermost folder that has names left.
function leaveFinished(parents: OpenFolder[]): OpenFolder | undefined {
  let parent = parents.at(-1);
  while (parent?.names.length === 0) {
    closeSync(parent.fd);
    parents.pop();
    parent = parents.at(-1);
    if (parent !== undefined) changeTo(parent);
  }
  return parent;
}

function changeTo({ fd }: OpenFolder): void {
  if (sysFchdir(fd) !== 0) throw systemError("enter a folder");
}
