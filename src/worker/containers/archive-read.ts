import { closeSync, constants, fstatSync } from "node:fs";
import { posix } from "node:path";
import { ClusterError } from "../../base/errors.ts";
import { spawn } from "../../base/spawn.ts";
import { withPeriodicGc } from "../../base/young-garbage.ts";
import { openPath, type RootedPath } from "./container-path.ts";

const stderrBytesMax = 4096;
/** What tar writes at a time, and Node reads at most. With the default of 10 KiB, the daemon would wake more often. */
const recordBytes = 64 * 1024;
/** The exit code of GNU tar when files have changed while they were read. */
const changedExitCode = 1;

/**
 * Packs a file or folder of a container into a tar archive, in which entry names begin with the last component of the
 * path. Without `mounts`, mounted file systems are left out. Throws NOT_FOUND. `tar` starts at an opened folder and
 * does not follow symbolic links, so that it cannot read files of the host.
 */
export function readArchive(
  { root, path, users }: RootedPath,
  requestedPath: string,
  signal: AbortSignal,
  { mounts = true }: { readonly mounts?: boolean } = {},
): AsyncIterable<Uint8Array> {
  const open = (name: string, flags: number) => openPath(root, name, flags, requestedPath);
  // "link/" and "link/." mean the folder behind a symbolic link.
  const followsLink = /\/\.?$/.test(requestedPath);
  const fd = open(path, followsLink ? 0 : constants.O_NOFOLLOW);
  const isFolder = fstatSync(fd).isDirectory();
  const folderFd = isFolder ? fd : open(posix.dirname(path), 0);
  const base = posix.basename(path);
  const entryPrefix = firstComponent(requestedPath);
  // Kernel file systems are not part of the container, and some of their files are endless.
  const skipped = mounts && posix.resolve("/", requestedPath) === "/" ? ["proc", "sys", "dev"] : [];
  // Docker exports "etc/passwd", and `tar -x etc/passwd` would not find "./etc/passwd".
  const transform = mounts
    ? tarRenameExpression(isFolder ? "." : base, entryPrefix)
    : tarRenameExpression("./", "");
  // Renaming leaves the entry of the root folder itself without a name, so call it "/".
  const nameRootEntry = mounts && entryPrefix === "" ? ["--transform", "s,^$,/,"] : [];
  const args = [
    ...(mounts ? [] : ["--one-file-system"]),
    ...["--absolute-names", "--anchored", ...skipped.map((folder) => `--exclude=./${folder}/*`)],
    ...["--numeric-owner", "-C", "/proc/self/fd/3"], // see `streamTarOutput`
    ...["--transform", transform, ...nameRootEntry],
    ...[`--record-size=${recordBytes}`, "-cf", "-", "--"],
    isFolder ? "." : base,
  ];
  // In the container's user namespace, tar sees the owners that the container sees.
  const enter = users === undefined ? [] : ["nsenter", `--user=${users.namespacePath}`];
  return streamTarOutput([...enter, "tar", ...args], { folder: folderFd, signal }, () => {
    for (const descriptor of new Set([fd, folderFd])) closeSync(descriptor);
  });
}

// The prefix of all entry names, which clients replace with their destination. It is "." for "folder/." (the folder's
// contents), and empty for the root, whose entries begin with a slash.
function firstComponent(requestedPath: string): string {
  if (posix.basename(requestedPath) === ".") return ".";
  return posix.basename(posix.resolve("/", requestedPath));
}

/**
 * An expression for GNU tar that renames the first component of entries and hard links, but not the targets of symbolic
 * links.
 */
export function tarRenameExpression(from: string, to: string): string {
  const pattern = from.replace(/[.*[\]^$\\,]/g, (char) => `\\${char}`);
  const replacement = to.replace(/[\\&,]/g, (char) => `\\${char}`);
  return `flags=rh;s,^${pattern},${replacement},`;
}

// The program gets the opened `folder` as its file descriptor 3.
async function* streamTarOutput(
  [program = "", ...args]: readonly string[],
  options: { readonly folder: number; readonly signal: AbortSignal },
  close: () => void,
): AsyncGenerator<Uint8Array, void, void> {
  const child = spawn(program, args, {
    stdio: ["ignore", "pipe", "pipe", options.folder],
    signal: options.signal,
  });
  let stderr = "";
  child.stderr?.on("data", (chunk: Buffer) => {
    if (stderr.length < stderrBytesMax) stderr += chunk.toString();
  });
  const ended = new Promise<number>((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => resolve(code ?? -1));
  });
  ended.catch(() => {}); // handled below, unless the reader stops before
  try {
    if (child.stdout) yield* withPeriodicGc<Buffer>(child.stdout);
    const code = await ended;
    if (code !== 0 && code !== changedExitCode) {
      throw new ClusterError(
        "INTERNAL",
        `cannot create the archive: ${stderr.trim() || `tar exited with ${code}`}`,
      );
    }
  } finally {
    child.kill("SIGKILL");
    close();
  }
}
