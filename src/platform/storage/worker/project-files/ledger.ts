import { rm } from "node:fs/promises";
import { join } from "node:path";
import { isEntryPath, type Owner } from "../../../../api/syntax/project-files/archive.ts";
import { renameDurably } from "../../../../base/atomic-file.ts";
import { field } from "../../../../base/json-field.ts";
import { parseJsonRecord } from "../../../../base/json-record.ts";
import { syncFileSystemOf } from "../../../../base/kernel/sync-file-system.ts";
import { createEntry, readFlags, statOf, withOpen } from "./entry-files.ts";
import type { SyncedEntry } from "./next-sync-step.ts";

/** The ledger is stored inside the volume, so that it stays consistent with the files across moves and backups. */
export const ledgerName = ".skep-files";
/** A larger ledger is ignored. */
const ledgerBytesMax = 32 * 2 ** 20;

/** Records which project files deploys have written into a volume. All maps are keyed by path in the volume. */
export interface Ledger {
  /** The id of the secret whose files were last synced to each subpath. */
  readonly versions: Map<string, string>;
  /** Each entry as it was last written. */
  readonly laid: Map<string, SyncedEntry>;
  /** Which service last synced each subpath, and when its files were uploaded. */
  readonly origins: Map<string, Origin>;
}

interface Origin {
  readonly service: string;
  readonly uploadedMs: number;
}

/** The ledger as JSON: each map is a list of key-value pairs. */
type Stored = {
  versions: [string, string][];
  laid: [string, SyncedEntry][];
  origins?: [string, Origin][];
};

/** Tasks can corrupt or delete the ledger. It then reads as empty, so all files count as task data. */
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
    const { versions, laid, origins = [] } = parseJsonRecord<Stored>(text, path);
    const isValid = ([key, value]: [string, unknown]) =>
      isEntryPath(key) && typeof field(value, "content") === "string";
    return {
      versions: new Map(versions),
      laid: new Map(laid.filter(isValid)),
      origins: new Map(
        origins.filter(([, origin]) => typeof field(origin, "uploadedMs") === "number"),
      ),
    };
  } catch {
    return { versions: new Map(), laid: new Map(), origins: new Map() };
  }
}

/** Syncs the file system first, so that the ledger never lists files that are not yet durable. */
export async function writeLedger(
  root: string,
  { versions, laid, origins }: Ledger,
  owner: Owner,
): Promise<void> {
  const path = join(root, ledgerName);
  const data = Buffer.from(
    JSON.stringify({ versions: [...versions], laid: [...laid], origins: [...origins] }),
  );
  await rm(`${path}.new`, { force: true });
  await createEntry(`${path}.new`, { type: "file", mode: 0o600, content: "" }, [data], owner);
  await syncFileSystemOf(root);
  await renameDurably(`${path}.new`, path);
}
