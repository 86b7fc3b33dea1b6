import {
  closeSync,
  existsSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  realpathSync,
  type Stats,
  statSync,
} from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { bytesMax, type Entry, entriesMax } from "../../api/syntax/project-files/archive.ts";
import { errnoCode, errorMessage } from "../../base/errors.ts";
import { byText } from "../../base/lists.ts";
import { cacheFolderName } from "../checkout/generated-files.ts";
import { isNeverInGit, loadGitIgnored } from "../checkout/git-ignored.ts";
import { isBelow, isWithin, projectRelativePath } from "../schema/project-paths.ts";
import { type Disk, emptyScan, type Scan, type ScanOptions } from "./disk.ts";
import {
  findSuspectedData,
  isDatabaseFile,
  isDatabaseFolder,
  isPlaceholder,
  isStateName,
} from "./local-data.ts";

const chunkBytes = 64 * 1024;
const scratch = Buffer.alloc(chunkBytes);
/** `.skep-files` is the nodes' bookkeeping inside a volume. It appears locally when a volume has been copied here. */
const neverSent = /^(\.git|\.DS_Store|\.skep-files)$/;

/** A `Disk` on the local file system, for the project in `folder`. Paths that match `isWithheld` appear missing. */
export function localDisk(folder: string, isWithheld = (_: string) => false): Disk {
  // Loaded on first use. `isIgnored` is undefined if git is unavailable or ignores the whole project.
  let git: { isIgnored: ReturnType<typeof loadGitIgnored> } | undefined;
  function scan(path: string, options: ScanOptions): Scan {
    if (options.excludeLocalData) git ??= { isIgnored: loadGitIgnored(folder) };
    const found = new Scanner(
      folder,
      path,
      options,
      git?.isIgnored ?? (() => false),
      isWithheld,
    ).run();
    const hasGit = git?.isIgnored !== undefined;
    const mustDetectData = options.excludeLocalData && !options.withIgnored;
    if (hasGit || !mustDetectData || found.problem) return found;
    // Git cannot tell data from project files here, so fall back on heuristics. A NUL byte marks a binary file.
    const files = found.entries
      .filter(({ size }) => size > 0)
      .map((entry) => relative(folder, join(path, entry.path)));
    const first = findSuspectedData(files, (file) => readHead(join(folder, file)).includes(0));
    return { ...found, suspectedData: first && join(folder, first) };
  }
  return {
    typeOf: (path) => (isWithheld(path) ? "missing" : typeOf(path)),
    read,
    scan,
    isPrivate: (path) => isNeverInGit(folder, path),
  };
}

function typeOf(path: string): ReturnType<Disk["typeOf"]> {
  let stats: Stats;
  try {
    stats = statSync(path);
  } catch (error) {
    // Treat a broken link or an inaccessible path as a folder, so that the scan reports the actual error.
    const isMissing = errnoCode(error) === "ENOENT" && !lstatSync(path, { throwIfNoEntry: false });
    return isMissing ? "missing" : "folder";
  }
  if (!stats.isFile()) return stats.isDirectory() ? "folder" : "special";
  if (stats.size === 0) return "empty file";
  return isDatabase(path, stats) ? "database file" : "file";
}

function* read(path: string): Generator<Buffer> {
  const fd = openSync(path, "r");
  try {
    for (let count = readSync(fd, scratch); count > 0; count = readSync(fd, scratch))
      yield Buffer.from(scratch.subarray(0, count));
  } finally {
    closeSync(fd);
  }
}

function isDatabase(path: string, { size }: Stats): boolean {
  return isDatabaseFile(basename(path), size, () => readHead(path));
}

function readHead(path: string): Buffer {
  try {
    const [head = Buffer.alloc(0)] = read(path);
    return head;
  } catch {
    // Unreadable, so probably a container's private file. A NUL byte makes it count as binary.
    return Buffer.alloc(1);
  }
}

class Scanner {
  readonly #scan = emptyScan();
  readonly #folder: string;
  readonly #root: string;
  readonly #options: ScanOptions;
  readonly #isIgnored: (path: string) => boolean;
  readonly #isWithheld: (path: string) => boolean;
  /** The real paths inside which symlink targets must stay. */
  readonly #allowedRoots: string[] = [];
  /**
   * The UIDs that count as the developer's. Their files get no recorded owner, and will belong to the container's user.
   */
  readonly #developerUids: readonly (number | undefined)[];
  #bytes = 0;

  constructor(
    folder: string,
    root: string,
    options: ScanOptions,
    isIgnored: (path: string) => boolean,
    isWithheld: (path: string) => boolean,
  ) {
    this.#isWithheld = isWithheld;
    this.#folder = folder;
    this.#root = root;
    this.#options = options;
    this.#isIgnored = (path) => options.excludeLocalData && isIgnored(path);
    this.#developerUids = [0, process.getuid?.(), statSync(folder).uid];
  }

  run(): Scan {
    try {
      // A path such as "../shared" counts as part of the project when the compose file mounts it explicitly.
      const outside = isWithin(this.#root, this.#folder)
        ? []
        : [join(realpathSync(dirname(this.#root)), basename(this.#root))];
      this.#allowedRoots.push(realpathSync(this.#folder), ...outside);
      this.#checkLink(this.#root, realpathSync(this.#root));
      this.#visit(this.#root, statSync(this.#root), true);
    } catch (error) {
      this.#scan.problem = errorMessage(error);
    }
    return this.#scan;
  }

  #visit(path: string, stats: Stats, hasProjectSiblings: boolean): void {
    const name = basename(path);
    if (stats.isDirectory()) {
      this.#visitFolder(path, stats);
      return;
    }
    if (!stats.isFile() && !stats.isSymbolicLink()) return;
    if (this.#options.excludeLocalData && stats.isFile() && isDatabase(path, stats)) {
      this.#scan.databases.push(path);
      return;
    }
    // A git-ignored file next to project files is probably private configuration, such as .env, and is uploaded.
    const looksLikeConfig = hasProjectSiblings && !isStateName(name);
    if (this.#mayBeData(path) && !looksLikeConfig) {
      if (!isPlaceholder(name)) this.#scan.ignored.push(path);
      return;
    }
    const isSingleFileMount = path === this.#root;
    const hasContent = isSingleFileMount ? stats.size > 0 : !isPlaceholder(name);
    this.#scan.hasFiles ||= hasContent;
    this.#add(path, stats);
  }

  #visitFolder(path: string, stats: Stats): void {
    const { nestedVolumes } = this.#options;
    const names = this.#listFolder(path);
    if (names === undefined) {
      this.#scan.databases.push(path);
      return;
    }
    const isRootOrMountParent =
      path === this.#root || [...nestedVolumes.keys()].some((key) => isBelow(key, path));
    if (!isRootOrMountParent && this.#mayBeData(path)) {
      if (names.length > 0) this.#scan.ignored.push(path);
      return;
    }
    this.#scan.hasFolders ||= !isRootOrMountParent;
    this.#add(path, stats);
    const paths = names
      .map((name) => join(path, name))
      .filter((childPath) => !nestedVolumes.has(childPath));
    const hasProjectFiles = paths.some(
      (candidate) =>
        !isPlaceholder(basename(candidate)) &&
        !/^readme\b/i.test(basename(candidate)) &&
        !this.#isIgnored(candidate),
    );
    for (const childPath of paths) this.#visit(childPath, lstatSync(childPath), hasProjectFiles);
  }

  #mayBeData(path: string): boolean {
    return !this.#options.withIgnored && this.#isIgnored(path);
  }

  // Lists a folder. Returns undefined if the folder is excluded as a database. An unreadable folder counts as one,
  // because database containers take ownership of their folders.
  #listFolder(path: string): string[] | undefined {
    const { excludeLocalData } = this.#options;
    try {
      const names = readdirSync(path).filter(
        (name) =>
          !neverSent.test(name) && name !== cacheFolderName && !this.#isWithheld(join(path, name)),
      );
      return excludeLocalData && isDatabaseFolder(names) ? undefined : names.sort(byText);
    } catch (error) {
      if (excludeLocalData && errnoCode(error) === "EACCES") return undefined;
      throw error;
    }
  }

  #add(path: string, stats: Stats): void {
    const { uid, gid } = stats;
    const type = stats.isFile() ? "file" : stats.isDirectory() ? "folder" : "link";
    const entry: Entry = {
      path: relative(this.#root, path),
      type,
      mode: type === "link" ? 0o777 : stats.mode & 0o7777,
      size: type === "file" ? stats.size : 0,
      content: type === "link" ? this.#readLink(path) : "",
      ...(!this.#developerUids.includes(uid) && { owner: { uid, gid } }),
      ...(this.#isIgnored(path) && { isLocal: true }),
    };
    this.#bytes += entry.size;
    const remedy = "put the files into the image, or into a named volume with `skep volume cp`";
    this.#scan.entries.push(entry);
    if (this.#scan.entries.length > entriesMax)
      throw new Error(
        `it has more than ${entriesMax.toLocaleString("en")} files and folders, which is the limit; ${remedy}`,
      );
    if (this.#bytes > bytesMax)
      throw new Error(`it is larger than ${bytesMax / 2 ** 20} MiB, which is the limit; ${remedy}`);
  }

  #readLink(path: string): string {
    const target = readlinkSync(path);
    this.#checkLink(
      path,
      existsSync(path) ? realpathSync(path) : resolve(realpathSync(dirname(path)), target),
    );
    return target;
  }

  #checkLink(path: string, real: string): void {
    if (this.#allowedRoots.some((allowedRoot) => isWithin(real, allowedRoot))) return;
    throw new Error(
      `${projectRelativePath(this.#folder, path)} leaves the project through a link, to ${real}; put the file itself there, or mount that path of the nodes`,
    );
  }
}
