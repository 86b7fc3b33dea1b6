import { rm } from "node:fs/promises";
import { join } from "node:path";
import { isEntryPath, type Owner } from "../../../api/syntax/project-files/archive.ts";
import { renameDurably } from "../../../base/atomic-file.ts";
import { field } from "../../../base/json-field.ts";
import { parseJsonRecord } from "../../../base/json-record.ts";
import { syncFileSystemOf } from "../../../base/kernel/sync-file-system.ts";
import { createEntry, readFlags, statOf, withOpen } from "./entry-files.ts";
import type { Laid } from "./next-lay-step.ts";

/** It lies in the volume, so that moves and backups keep it in step with the files. */
export const ledgerName = ".skep-files";
/** A larger ledger counts as none. */
const ledgerBytesMax = 32 * 2 ** 20;

/** What deploys have written into a volume. Both maps have paths in the volume as keys. */
export interface Ledger {
  /** The id of the secret that was last laid at a path. */
  readonly versions: Map<string, string>;
  readonly laid: Map<string, Laid>;
}

type Stored = { [Key in keyof Ledger]: Ledger[Key] extends Iterable<infer Pair> ? Pair[] : never };

/** Tasks can change or delete the ledger. Without one, all files count as theirs. */
export async function readLedger(root: string): Promise<Ledger> {
  const path = join(root, ledgerName);
  const stats = await statOf(path);
  const text =
    stats?.isFile() && stats.size <= ledgerBytesMax
      ? await withOpen(path, readFlags, async (file) =>
          String((await file.read(Buffer.alloc(stats.size))).buffer),
        )
      : "";
  try {
    const { versions, laid } = parseJsonRecord<Stored>(text, path);
    const isValid = ([key, value]: [string, unknown]) =>
      isEntryPath(key) && typeof field(value, "content") === "string";
    return { versions: new Map(versions), laid: new Map(laid.filter(isValid)) };
  } catch {
    return { versions: new Map(), laid: new Map() };
  }
}

/** The files are on the disk before the ledger says so. */
export async function writeLedger(
  root: string,
  { versions, laid }: Ledger,
  owner: Owner,
): Promise<void> {
  const path = join(root, ledgerName);
  const data = Buffer.from(JSON.stringify({ versions: [...versions], laid: [...laid] }));
  await rm(`${path}.new`, { force: true });
  await createEntry(`${path}.new`, { type: "file", mode: 0o600, content: "" }, [data], owner);
  await syncFileSystemOf(root);
  await renameDurably(`${path}.new`, path);
}
