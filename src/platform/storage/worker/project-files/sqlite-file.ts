import { chmod } from "node:fs/promises";
import { join } from "node:path";
import { isNamedLikeSqlite } from "../../../../api/syntax/storage-path.ts";
import { readFlags, statOf, withOpen } from "./entry-files.ts";

const header = "SQLite format 3\0";

/** The evidence for deciding whether a mounted file is an SQLite database. */
export interface SqliteEvidence {
  /** The path in the container. */
  readonly path: string;
  /** The first bytes of the file. */
  readonly start: string;
  /** Whether a WAL or journal file exists next to it. This detects encrypted databases, which have no header. */
  readonly hasLog: boolean;
}

/** Whether the file is an SQLite database, or is empty and named like one. */
export function isSqlite({ path, start, hasLog }: SqliteEvidence): boolean {
  return hasLog || start === header || (start === "" && isNamedLikeSqlite(path));
}

/** If a single-file volume holds an SQLite database, lets tasks create journal files next to it. Returns its path. */
export async function allowSqliteJournal(
  root: string,
  name: string,
  path: string,
): Promise<string | undefined> {
  const hostPath = join(root, name);
  if (name.includes("/") || !(await statOf(hostPath))?.isFile()) return undefined;
  const { buffer, bytesRead } = await withOpen(hostPath, readFlags, (file) =>
    file.read(Buffer.alloc(header.length)),
  );
  const start = buffer.toString("latin1", 0, bytesRead);
  const hasLog = Boolean(
    (await statOf(`${hostPath}-wal`)) ?? (await statOf(`${hostPath}-journal`)),
  );
  if (!isSqlite({ path, start, hasLog })) return undefined;
  // World-writable, because many programs start as root and then switch to a user that the spec does not name.
  await chmod(root, 0o777);
  return hostPath;
}
