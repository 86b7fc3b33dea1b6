import { existsSync } from "node:fs";
import { join } from "node:path";
import { Level } from "level";
import { makeFolderDurably, syncFolder } from "../../base/atomic-file.ts";
import { ClusterError, errorMessage, isClusterError } from "../../base/errors.ts";
import { findDamagedTable, resetUnfinishedDatabase } from "../../base/leveldb-tables.ts";
import type { Entry } from "../core/types.ts";
import { catchUp } from "./catch-up.ts";
import type { Cipher } from "./cipher.ts";
import {
  batchKey,
  damaged,
  decodeHardState,
  encodeBatch,
  encodeHardState,
  encodeMeta,
  hardStateKey,
  metaKey,
} from "./codec.ts";
import { plainEntryKey } from "./codec-v1.ts";
import { FrozenCopy } from "./frozen-copy.ts";
import { HighWaterMark } from "./high-water.ts";
import { type LogFormat, readLogFormat, writeLogFormat } from "./log-format.ts";
import { type LogContents, type LogDatabase, lastPlainKey, readLog } from "./log-reader.ts";
import { isRekeyed } from "./rekeyed.ts";
import { segmentPaths } from "./segment.ts";
import { systemFiles } from "./segment-files.ts";
import { WriteAhead, type WriteAheadOptions } from "./write-ahead.ts";

/** Maximum bytes of entries in one record when a log is rekeyed. Larger records are not split. */
const recordBytesMax = 256 * 1024;

export interface LogOptions extends Pick<WriteAheadOptions, "segmentBytes"> {
  readonly cipher: Cipher;
}

export interface OpenedLog {
  readonly db: WriteAhead;
  readonly mark: HighWaterMark;
  readonly contents: LogContents;
  /** See `LevelLog.isRekeyed`; `firstIndex` is the first entry of the log. */
  readonly isRekeyed: (firstIndex: number) => Promise<boolean>;
}

/**
 * Opens and checks the log, and converts it to the newest format and key. Throws the errors that `LevelLog.open` names.
 */
export async function openLog(folder: string, options: LogOptions): Promise<OpenedLog> {
  const { cipher } = options;
  await makeFolderDurably(folder, 0o700);
  const format = await readLogFormat(folder);
  const markPath = join(folder, "high-water");
  // If files are missing from an existing log, it must not be treated as a new one, because LevelDB would delete the
  // rest.
  const mayBeNew = format === "plain" && !existsSync(markPath);
  const highWater = HighWaterMark.read(markPath);
  const frozen = await FrozenCopy.of(join(folder, "log"));
  let db: Pick<LogDatabase, "close"> | undefined;
  try {
    const database = await openDatabase(folder, mayBeNew);
    db = database;
    // The format file says that the database exists. LevelDB syncs neither the name of its folder nor that of CURRENT.
    if (mayBeNew) for (const path of [join(folder, "log"), folder]) await syncFolder(path);
    await fromSegments(folder, database, cipher);
    const mayBePlain = format === "plain" || format === "mixed";
    const read = await readLog(database, { highWater, cipher, mayBePlain });
    const contents = await upToDate(folder, format, read, { db: database, cipher });
    // An interrupted compaction leaves these records.
    const firstKept = contents.batches[0] ?? contents.meta.truncatedIndex + 1;
    await database.clear({ gte: batchKey(0), lt: batchKey(firstKept) });
    await frozen.drop();
    const ahead = await WriteAhead.open(folder, database, options);
    db = ahead;
    return {
      db: ahead,
      mark: await HighWaterMark.open(markPath),
      contents,
      isRekeyed: async (firstIndex) => {
        await ahead.flush();
        return await isRekeyed(database, cipher, firstIndex);
      },
    };
  } catch (thrown) {
    const error = openError(thrown, folder);
    await db?.close();
    // If another process uses the log, its files must stay as they are.
    if (isClusterError(error, "DATA_LOSS")) await frozen.restore();
    else await frozen.drop();
    throw error;
  }
}

async function openDatabase(folder: string, createIfMissing: boolean): Promise<LogDatabase> {
  if (createIfMissing) await resetUnfinishedDatabase(join(folder, "log"));
  const table = await findDamagedTable(join(folder, "log"));
  if (table !== undefined) throw damaged(table);
  const db: LogDatabase = new Level(join(folder, "log"), {
    keyEncoding: "buffer",
    valueEncoding: "buffer",
    createIfMissing,
    compression: false, // Encrypted records cannot be compressed.
    // LevelDB may hold two of these buffers. Smaller ones are merged more often, which costs CPU time.
    writeBufferSize: 8 * 1024 * 1024,
  });
  await db.open();
  return db;
}

// The segments are checked regardless of the format file, which may be damaged.
async function fromSegments(folder: string, db: LogDatabase, cipher: Cipher): Promise<void> {
  if (!segmentPaths(folder).some((path) => existsSync(path))) return;
  const state = await db.get(hardStateKey);
  const sequence = state === undefined ? 0 : decodeHardState(state, cipher).sequence;
  await catchUp(folder, db, sequence, systemFiles);
}

// After a crash in the middle, the next start can read the mix: first the encrypted records, then those that are not
// encrypted.
async function upToDate(
  folder: string,
  format: LogFormat,
  contents: LogContents,
  { db, cipher }: { readonly db: LogDatabase; readonly cipher: Cipher },
): Promise<LogContents> {
  if (format === "segmented" && !contents.isOld) return contents;
  if (format === "plain" && contents.isOld) await writeLogFormat(folder, "mixed");
  const batches = contents.isOld ? await rekey(contents, { db, cipher }) : contents.batches;
  if (format !== "segmented") await writeLogFormat(folder, "segmented");
  return { ...contents, batches, isOld: false };
}

async function rekey(
  contents: LogContents,
  { db, cipher }: { readonly db: LogDatabase; readonly cipher: Cipher },
): Promise<number[]> {
  const { meta, hardState, sequence, entries, chains } = contents;
  const batches: number[] = [];
  let chain = meta.chain;
  for (const group of groups(entries, new Set(contents.batches))) {
    const first = group[0]?.index ?? 0;
    const last = first + group.length - 1;
    const encoded = encodeBatch(group, chain, cipher);
    chain = encoded.chains.at(-1) ?? chain;
    const operations = contents.batches
      .filter((old) => old >= first && old <= last)
      .map((old) => ({ type: "del" as const, key: batchKey(old) }));
    await db.batch([
      ...operations,
      ...group.map(({ index }) => ({ type: "del" as const, key: plainEntryKey(index) })),
      { type: "put", key: batchKey(first), value: encoded.value },
    ]);
    batches.push(first);
  }
  const end = { index: meta.truncatedIndex + entries.length, chain: chains.at(-1) ?? meta.chain };
  await db.clear({ gte: plainEntryKey(0), lte: lastPlainKey });
  await db.batch(
    [
      { type: "put", key: metaKey, value: encodeMeta(meta, cipher) },
      {
        type: "put",
        key: hardStateKey,
        value: encodeHardState({ hardState, sequence, end }, cipher),
      },
    ],
    { sync: true },
  );
  await mergeFiles(db);
  return batches;
}

// Replaced values stay in LevelDB's files until it merges them. The type lacks compactRange, which exists only in Node.
async function mergeFiles(db: LogDatabase): Promise<void> {
  if ("compactRange" in db && typeof db.compactRange === "function") {
    await db.compactRange(Buffer.from([0]), Buffer.from([0xff]));
  }
}

// Groups whole records. If only a part of a record were replaced, a crash before the next group is written would lose
// the rest.
function* groups(
  entries: readonly Entry[],
  starts: ReadonlySet<number>,
): Generator<readonly Entry[], void, void> {
  let from = 0;
  let bytes = 0;
  for (const [index, entry] of entries.entries()) {
    const isFull = bytes + entry.data.length > recordBytesMax;
    if (index > from && isFull && starts.has(entry.index)) {
      yield entries.slice(from, index);
      from = index;
      bytes = 0;
    }
    bytes += entry.data.length;
  }
  if (from < entries.length) yield entries.slice(from);
}

function openError(error: unknown, folder: string): ClusterError {
  if (error instanceof ClusterError) return error;
  const cause = error instanceof Error && error.cause !== undefined ? error.cause : error;
  const text = errorMessage(cause);
  if (/\block\b/i.test(text)) {
    return new ClusterError(
      "FAILED_PRECONDITION",
      `the raft log in ${folder} is in use by another process; stop that process first`,
      { cause: error },
    );
  }
  if (/corruption|does not exist|no such file|invalid argument/i.test(text))
    return damaged(text.toLowerCase(), error);
  return new ClusterError("INTERNAL", `cannot open the raft log in ${folder}: ${text}`, {
    cause: error,
  });
}
