import { createHash } from "node:crypto";
import { constants, createReadStream, type Stats } from "node:fs";
import { open, readdir, readlink } from "node:fs/promises";
import { ClusterError } from "../../../../base/errors.ts";
import { openPathOnly } from "../../../../base/kernel/open-in-root.ts";
import { byText } from "../../../../base/lists.ts";
import { ifPresent } from "../../../../worker/volumes/files.ts";

/** A number of paths, and the first of them. */
export interface Paths {
  count: number;
  readonly first: string[];
}

export interface Comparison {
  sameFiles: number;
  readonly changed: Paths;
  /** These differ, although the volume shows no change of them. */
  readonly wrong: Paths;
}

export interface CompareOptions {
  /** What last changed before this time must be in the backup. */
  readonly settledMs: number;
  readonly signal: AbortSignal;
}

/** An entry that is held open, so that a container cannot swap it for a link to the host's files. */
interface Entry {
  readonly name: Buffer;
  readonly fdPath: string;
  readonly stats: Stats;
}

interface Place {
  readonly names: readonly string[];
  /** A folder on the way may have been renamed, which changes no time below it. */
  readonly mayBeMoved: boolean;
  /** The folder has neither got nor lost an entry. */
  readonly isSettled: boolean;
}

type Walk = CompareOptions & { readonly result: Comparison };

const examplesMax = 5;
const exampleLengthMax = 100;
/** Each level holds two files open. A deeper tree fails. */
const depthMax = 500;

/** Compares a restored folder with the volume, which may be in use: types, owners, modes, contents and links. */
export async function compareFolders(
  restored: string,
  live: string,
  options: CompareOptions,
): Promise<Comparison> {
  const result = { sameFiles: 0, changed: { count: 0, first: [] }, wrong: { count: 0, first: [] } };
  const top = { names: [], mayBeMoved: false, isSettled: false };
  await visit(Buffer.from(restored), Buffer.from(live), top, { ...options, result });
  return result;
}

function visit(savedName: Buffer, liveName: Buffer, place: Place, walk: Walk): Promise<void> {
  walk.signal.throwIfAborted();
  return withOpenEntry(savedName, (saved) =>
    withOpenEntry(liveName, async (live) => {
      if (saved && live) await compare(saved, live, place, walk);
      else if (saved || live?.stats.isSocket() === false)
        recordDifference(place, place.isSettled, walk);
    }),
  );
}

async function compare(saved: Entry, live: Entry, place: Place, walk: Walk): Promise<void> {
  const [a, b] = [saved.stats, live.stats];
  const areFolders = a.isDirectory() && b.isDirectory();
  const isSame =
    a.mode === b.mode &&
    a.uid === b.uid &&
    a.gid === b.gid &&
    (await hasSameContent(saved, live, walk));
  if (!isSame) recordDifference(place, await isUntouched(saved, live, place, walk), walk);
  else if (!areFolders) walk.result.sameFiles += 1;
  if (!areFolders) return;
  if (place.names.length >= depthMax) {
    throw new ClusterError(
      "RESOURCE_EXHAUSTED",
      `its folders are more than ${depthMax} levels deep`,
    );
  }
  // Latin-1 keeps the bytes of names that are no UTF-8.
  const list = async ({ fdPath }: Entry) => (await ifPresent(readdir(fdPath, "latin1"))) ?? [];
  const [inSaved, inLive] = [new Set(await list(saved)), new Set(await list(live))];
  const isSettled = await isUntouched(saved, live, place, walk);
  const mayBeMoved =
    place.mayBeMoved ||
    (place.names.length > 0 && b.ctimeMs >= walk.settledMs && b.ctimeMs !== b.mtimeMs);
  for (const name of [...new Set([...inSaved, ...inLive])].sort(byText)) {
    const below = ({ fdPath }: Entry) => Buffer.from(`${fdPath}/${name}`, "latin1");
    // An entry that both have listed may be removed before its turn.
    const next = {
      names: [...place.names, name],
      mayBeMoved,
      isSettled: isSettled && inSaved.has(name) !== inLive.has(name),
    };
    await visit(below(saved), below(live), next, walk);
  }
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

// The times are read again, because a task may have written meanwhile.
function isUntouched(
  saved: Entry,
  live: Entry,
  { mayBeMoved }: Place,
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

function recordDifference({ names }: Place, isWrong: boolean, { result }: Walk): void {
  const paths = isWrong ? result.wrong : result.changed;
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
      file && { name, fdPath: `/proc/self/fd/${file.fd}`, stats: await file.stat() },
    );
  } finally {
    await file?.close();
  }
}
