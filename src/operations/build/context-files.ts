import { createReadStream, existsSync, lstatSync, readdirSync, readlinkSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import type { EntryJson } from "../../api/wire/build-session.ts";
import { decodeLeniently } from "../../base/decode-text.ts";
import { ClusterError, errnoCode, errorMessage, invalidArgument } from "../../base/errors.ts";
import { Dockerignore, ignoreFileBytesMax } from "../../base/file-selection/dockerignore.ts";
import type { RequestedFiles } from "../../base/file-selection/match-source.ts";
import { addedIn, type ContextView } from "./context-view.ts";
import { type IsWanted, wantedFilesFilter } from "./wanted-files.ts";

const listedTypes = { file: "file", folder: "directory", link: "symlink" } as const;

/** A local build context: a directory and its .dockerignore rules. */
export interface LocalContext {
  readonly directory: string;
  readonly rules: string;
  readonly ignore: Dockerignore;
  /** An overlay that adds files, hides files or changes their modes. */
  readonly view?: ContextView | undefined;
  /** Called with the files that the daemon requests. */
  readonly onList?: ((context: LocalContext, wanted?: RequestedFiles) => void) | undefined;
}

/** Falls back to "dockerfile" if "Dockerfile" is missing, like Docker. */
export function findDockerfile(path: string): string {
  const lowercasePath = join(dirname(path), "dockerfile");
  return basename(path) === "Dockerfile" && !existsSync(path) && existsSync(lowercasePath)
    ? lowercasePath
    : path;
}

/**
 * Loads the ignore rules. As in BuildKit, `<Dockerfile>.dockerignore` overrides the context's .dockerignore. Throws
 * INVALID_ARGUMENT.
 */
export async function openContext(
  directory: string,
  dockerfilePath?: string,
): Promise<LocalContext> {
  const dockerfileRules = dockerfilePath && (await readRules(`${dockerfilePath}.dockerignore`));
  const rules = dockerfileRules ?? (await readRules(join(directory, ".dockerignore"))) ?? "";
  return { directory, rules, ignore: new Dockerignore(rules) };
}

/**
 * Lists the requested entries that are not ignored, parents first. Uses synchronous I/O, which is several times faster
 * here.
 */
export function contextEntries(
  context: LocalContext,
  wanted?: RequestedFiles,
): Generator<EntryJson> {
  const isWanted = wanted
    ? wantedFilesFilter(context.directory, context.ignore, wanted, context.view)
    : () => true;
  return entriesBelow("", context, isWanted);
}

function* entriesBelow(
  relativePath: string,
  context: LocalContext,
  isWanted: IsWanted,
): Generator<EntryJson> {
  const { directory, ignore, view } = context;
  const folder = join(directory, relativePath);
  const onDisk = view?.added.has(folder) ? [] : readdirSync(folder, { withFileTypes: true });
  const added = addedIn(view, folder).filter(
    ({ name }) => !onDisk.some((dirent) => dirent.name === name),
  );
  for (const child of [...onDisk, ...added]) {
    const name = join(relativePath, child.name);
    if (!isWanted(name, child.isDirectory())) continue;
    if (!ignore.ignores(name)) {
      if (view?.isHidden(join(directory, name))) continue;
      yield* entryOf(join(directory, name), name, view);
      if (child.isDirectory()) yield* entriesBelow(name, context, isWanted);
    } else if (child.isDirectory() && ignore.mayIncludeBelow(name)) {
      yield* includedBelow(name, context, isWanted);
    }
  }
}

/**
 * Lists the entries that a "!" rule re-includes inside an ignored directory, preceded by that directory if there are
 * any.
 */
function* includedBelow(
  name: string,
  context: LocalContext,
  isWanted: IsWanted,
): Generator<EntryJson> {
  const included = entriesBelow(name, context, isWanted);
  const first = included.next();
  if (first.done === true) return;
  const [entry] = entryOf(join(context.directory, name), name, context.view);
  // An ignored parent always gets mode 0755, to match the build keys of earlier deploys. Index 4 is the mtime.
  yield [name, "directory", 0o755, 0, entry?.[4] ?? 0, ""];
  yield first.value;
  yield* included;
}

export function unreadableContextError(cause: unknown): ClusterError {
  const message = `cannot read the build context: ${errorMessage(cause)}`;
  return new ClusterError("FAILED_PRECONDITION", message, { cause });
}

// Returns a list of one [name, type, mode, size, mtime, link target or change stamp], or an empty list for sockets,
// pipes and devices.
function entryOf(path: string, name: string, view: ContextView | undefined): EntryJson[] {
  const added = view?.added.get(path);
  if (added)
    return [[name, listedTypes[added.type], added.mode, added.size, Date.now(), added.content]];
  const stats = lstatSync(path);
  const [diskMode, time] = [stats.mode & 0o7777, timeOf(stats)];
  const mode =
    view && !stats.isSymbolicLink() ? view.modeOf(path, diskMode, stats.isDirectory()) : diskMode;
  if (stats.isDirectory()) return [[name, "directory", mode, 0, time, ""]];
  if (stats.isSymbolicLink()) return [[name, "symlink", mode, 0, time, readlinkSync(path)]];
  if (!stats.isFile()) return [];
  // Inode and ctime detect changes, since ctime cannot be set back. But a file can change twice within one timestamp
  // tick, so a file that has only just changed gets no stamp.
  const hasCoarseTimestamps = stats.ctimeMs % 1000 === 0;
  const tickMs = hasCoarseTimestamps ? 2000 : 20;
  const stamp = Date.now() - stats.ctimeMs < tickMs ? "" : `${stats.ino} ${stats.ctimeMs}`;
  return [[name, "file", mode, stats.size, time, stamp]];
}

function timeOf({ mtimeMs }: { mtimeMs: number }): number {
  return Math.max(0, Math.floor(mtimeMs));
}

async function readRules(path: string): Promise<string | undefined> {
  const bytes = await buffer(createReadStream(path, { end: ignoreFileBytesMax })).catch(
    (cause: unknown) => {
      if (errnoCode(cause) === "ENOENT") return undefined;
      throw new ClusterError("INVALID_ARGUMENT", `cannot read ${path}: ${errorMessage(cause)}`, {
        cause,
      });
    },
  );
  if (bytes !== undefined && bytes.length > ignoreFileBytesMax)
    throw invalidArgument(`${path} is larger than ${ignoreFileBytesMax} bytes`);
  return bytes && decodeLeniently(bytes);
}
