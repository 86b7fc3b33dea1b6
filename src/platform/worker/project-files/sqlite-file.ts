import { chmod } from "node:fs/promises";
import { join } from "node:path";
import { isNamedLikeSqlite } from "../../../api/syntax/storage-path.ts";
import { readFlags, statOf, withOpen } from "./entry-files.ts";

const header = "SQLite format 3\0";

/** What tells whether a mounted file is a database of SQLite. */
export interface FileFacts {
  /** In the container. */
  readonly path: string;
  /** Its first bytes. */
  readonly start: string;
  /** Whether a write-ahead log or a journal lies beside it. An encrypted database has no header. */
  readonly hasLog: boolean;
}

/** Pure: whether the file is such a database, or is about to become one. */
export function isSqlite({ path, start, hasLog }: FileFacts): boolean {
  return hasLog || start === header || (start === "" && isNamedLikeSqlite(path));
}

/** For a volume that stands for one file: if that is a database, lets tasks write beside it, and returns its path. */
export async function openUpForSqlite(
  root: string,
  name: string,
  path: string,
): Promise<string | undefined> {
  const place = join(root, name);
  if (name.includes("/") || !(await statOf(place))?.isFile()) return undefined;
  const { buffer, bytesRead } = await withOpen(place, readFlags, (file) =>
    file.read(Buffer.alloc(header.length)),
  );
  const start = buffer.toString("latin1", 0, bytesRead);
  const hasLog = Boolean((await statOf(`${place}-wal`)) ?? (await statOf(`${place}-journal`)));
  if (!isSqlite({ path, start, hasLog })) return undefined;
  // Many programs start as root, and then change to a user that no spec names.
  await chmod(root, 0o777);
  return place;
}
