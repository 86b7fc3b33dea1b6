import type { Cipher } from "./cipher.ts";
import { hardStateKey, isCurrent, metaKey } from "./codec.ts";
import { firstBatchKey, type LogDatabase, lastBatchKey, records } from "./log-reader.ts";

/**
 * Whether everything that the next start would read is encrypted with the newest key, if the log begins at `firstIndex`.
 * Writes that are still in the segments must have reached the database before.
 */
export async function isRekeyed(
  db: LogDatabase,
  cipher: Cipher,
  firstIndex: number,
): Promise<boolean> {
  for (const key of [hardStateKey, metaKey]) {
    const value = await db.get(key);
    if (value !== undefined && !isCurrent(value, cipher)) return false;
  }
  const firstKey = await firstBatchKey(db, firstIndex);
  for await (const [, value] of records(db, firstKey, lastBatchKey)) {
    if (!isCurrent(value, cipher)) return false;
  }
  return true;
}
