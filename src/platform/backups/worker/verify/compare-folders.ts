import { createHash } from "node:crypto";
import { constants, createReadStream, type Stats } from "node:fs";
import { open, readdir, readlink } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { ClusterError } from "../../../../base/errors.ts";
import { openPathOnly } from "../../../../base/kernel/open-in-root.ts";
import { byText } from "../../../../base/lists.ts";
import { readXattrs } from "../../../../image/layers/linux-files.ts";
import { ifPresent } from "../../../../worker/volumes/files.ts";
import { isPortable } from "../../../storage/worker/manifest/attributes.ts";

/** A count of paths, with the first few as examples. */
export interface PathSummary {
  count: number;
  readonly first: string[];
}

export interface Comparison {
  sameFiles: number;
  /** Differences that writes since the backup may explain. */
  readonly changed: PathSummary;
  /** Differences in entries that have not been modified since the backup, which indicate corruption. */
  readonly corrupt: PathSummary;
}

export interface CompareOptions {
  /** Anything last changed before this time must be in the backup. */
  readonly settledMs: number;
  readonly signal: AbortSignal;
}

/** An entry that is held open, so that a container cannot swap it for a symlink to host files. */
interface Entry {
  readonly name: Buffer;
  readonly fd: number;
  readonly fdPath: string;
  readonly stats: Stats;
}

interface WalkPosition {
  readonly names: readonly string[];
  /** Whether an ancestor folder may have been renamed, which does not update the timestamps below it. */
  readonly mayBeMoved: boolean;
  /** Whether it indicates corruption if the entry exists on only one side. */
  readonly isAbsenceCorrupt: boolean;
}

type Walk = CompareOptions & { readonly result: Comparison };

const examplesMax = 5;
const exampleLengthMax = 100;
/** Each level holds two file descriptors open, so deeper trees are rejected. */
const depthMax = 500;

/** Compares a restored folder with the volume, which may be in use: types, owners, modes, attributes, contents, symlinks. */
export async function compareFolders(
  restored: string,
  live: string,
  options: CompareOptions,
): Promise<Comparison> {
  const result = {
    sameFiles: 0,
    changed: { count: 0, first: [] },
    corrupt: { count: 0, first: [] },
  };
  const top = { names: [], mayBeMoved: false, isAbsenceCorrupt: false };
  await visit(Buffer.from(restored), Buffer.from(live), top, { ...options, result });
  return result;
}

function visit(
  savedName: Buffer,
  liveName: Buffer,
  position: WalkPosition,
  walk: Walk,
): Promise<void> {
  walk.signal.throwIfAborted();
  return withOpenEntry(savedName, (saved) =>
    withOpenEntry(liveName, async (live) => {
      if (saved && live) return await compare(saved, live, position, walk);
      // Sockets are not backed up.
      const isMissingFromBackup = live !== undefined && !live.stats.isSocket();
      if (saved || isMissingFromBackup) recordDifference(position, position.isAbsenceCorrupt, walk);
    }),
  );
}

async function compare(
  saved: Entry,
  live: Entry,
  position: WalkPosition,
  walk: Walk,
): Promise<void> {
  const [savedStats, liveStats] = [saved.stats, live.stats];
  const areFolders = savedStats.isDirectory() && liveStats.isDirectory();
  const isSame =
    savedStats.mode === liveStats.mode &&
    savedStats.uid === liveStats.uid &&
    savedStats.gid === liveStats.gid &&
    isDeepStrictEqual(attributesOf(saved), attributesOf(live)) &&
    (await hasSameContent(saved, live, walk));
  if (!isSame) recordDifference(position, await isUntouched(saved, live, position, walk), walk);
  else if (!areFolders) walk.result.sameFiles += 1;
  if (!areFolders) return;
  if (position.names.length >= depthMax) {
    throw new ClusterError(
      "RESOURCE_EXHAUSTED",
      `its folders are more than ${depthMax} levels deep`,
    );
  }
  // Latin-1 preserves the bytes of names that are not valid UTF-8.
  const list = async ({ fdPath }: Entry) => (await ifPresent(readdir(fdPath, "latin1"))) ?? [];
  const [inSaved, inLive] = [new Set(await list(saved)), new Set(await list(live))];
  const isFolderUntouched = await isUntouched(saved, live, position, walk);
  const isRoot = position.names.length === 0;
  // A rename updates only the folder's ctime, whereas a change to its entries updates the mtime too.
  const mayBeRenamed =
    liveStats.ctimeMs >= walk.settledMs && liveStats.ctimeMs !== liveStats.mtimeMs;
  const mayBeMoved = position.mayBeMoved || (!isRoot && mayBeRenamed);
  for (const name of [...new Set([...inSaved, ...inLive])].sort(byText)) {
    const childPath = ({ fdPath }: Entry) => Buffer.from(`${fdPath}/${name}`, "latin1");
    // A folder that is untouched since the backup must list the same entries on both sides. An entry that is in both
    // listings may still be deleted before it is visited, which must not count as corruption.
    const isListedOnOneSide = inSaved.has(name) !== inLive.has(name);
    const next = {
      names: [...position.names, name],
      mayBeMoved,
      isAbsenceCorrupt: isFolderUntouched && isListedOnOneSide,
    };
    await visit(childPath(saved), childPath(live), next, walk);
  }
}

function attributesOf({ fd }: Entry): [string, Buffer][] {
  return [...readXattrs(fd)].filter(([name]) => isPortable(name));
}

async function hasSameContent(saved: Entry, live: Entry, { signal }: Walk): Promise<boolean> {
  if (saved.stats.isSymbolicLink()) {
    const target = await readlink(live.name, "latin1").catch(() => undefined);
    return target === (await readlink(saved.name, "latin1"));
  }
  if (!saved.stats.isFile()) return saved.stats.rdev === live.stats.rdev;
  const digestOf = async ({ fdPath, stats }: Entry): Promise<string> => {
    const hash = createHash("sha256");
    for await (const chunk of createReadStream(fdPath, { end: stats.size, signal }))
      hash.update(chunk);
    return hash.digest("hex");
  };
  return saved.stats.size === live.stats.size && (await digestOf(saved)) === (await digestOf(live));
}

// Whether the live entry is unchanged since the backup. Its times are read again, because a task may have written to it
// during the comparison.
function isUntouched(
  saved: Entry,
  live: Entry,
  { mayBeMoved }: WalkPosition,
  { settledMs }: Walk,
): Promise<boolean> {
  return withOpenEntry(
    live.name,
    async (now) =>
      !mayBeMoved &&
      now !== undefined &&
      now.stats.ctimeMs < settledMs &&
      Math.abs(now.stats.mtimeMs - saved.stats.mtimeMs) < 1,
  );
}

function recordDifference({ names }: WalkPosition, isCorrupt: boolean, { result }: Walk): void {
  const paths = isCorrupt ? result.corrupt : result.changed;
  paths.count += 1;
  if (paths.first.length >= examplesMax) return;
  paths.first.push(
    String(Buffer.from(names.join("/") || ".", "latin1").subarray(-exampleLengthMax)),
  );
}

async function withOpenEntry<T>(
  name: Buffer,
  use: (entry: Entry | undefined) => Promise<T>,
): Promise<T> {
  const file = await ifPresent(open(name, openPathOnly | constants.O_NOFOLLOW));
  try {
    return await use(
      file && { name, fd: file.fd, fdPath: `/proc/self/fd/${file.fd}`, stats: await file.stat() },
    );
  } finally {
    await file?.close();
  }
}
