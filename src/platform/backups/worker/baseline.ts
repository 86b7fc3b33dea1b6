import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tryJson } from "../../../base/json-field.ts";
import { readBootId } from "../../../base/kernel/boot-id.ts";

const hourMs = 3_600_000;
/** Long enough for a daily schedule, also when daylight saving time ends. */
const unusedMsMax = 26 * hourMs;
/** Forces a periodic full backup, which catches any change that did not update a file's ctime. */
const fullBackupEveryMs = 7 * 24 * hourMs;
const recordFile = "baseline.json";
const format = 1;

/**
 * The basis for an incremental backup: a scratch copy of sparse placeholder files, and the snapshot that has their
 * content. Times are the host's uptime.
 */
export interface Baseline {
  readonly volumeName: string;
  readonly copyId: string;
  /** The snapshot with the content: the last backup, or a staging snapshot from a pre-upload since then. */
  readonly parentId: string;
  /** The volume's last backup; "" if the leader named none. */
  readonly backupId: string;
  /** The snapshot that marks that backup as complete; "" if it is unknown. */
  readonly markerId: string;
  readonly savedAtMs: number;
  /** When all files were last read. */
  readonly fullAtMs: number;
}

/** Whether a baseline is still usable. `activeCopyId` identifies the volume's current data on this node. */
export function isCurrent(
  baseline: Baseline,
  activeCopyId: string | undefined,
  nowMs: number,
): boolean {
  return (
    baseline.copyId === activeCopyId &&
    nowMs - baseline.savedAtMs < unusedMsMax &&
    nowMs - baseline.fullAtMs < fullBackupEveryMs
  );
}

/**
 * Records a baseline in its scratch folder. Nothing is synced, because the record is valid only until the next boot:
 * after a power cut, a file of the volume may have new content and its old ctime.
 */
export async function writeBaseline(folder: string, baseline: Baseline): Promise<void> {
  const record = { format, bootId: await readBootId(), baseline };
  await writeFile(join(folder, recordFile), JSON.stringify(record));
}

/** The baseline of a scratch folder. Undefined unless a whole record of this boot exists. */
export async function readBaseline(folder: string): Promise<Baseline | undefined> {
  const text = await readFile(join(folder, recordFile), "utf8").catch(() => "");
  const record = tryJson(text) as
    | { format?: number; bootId?: string; baseline?: Baseline }
    | undefined;
  const isValid = record?.format === format && record.bootId === (await readBootId());
  return isValid ? record.baseline : undefined;
}

/** Removes the record, before the placeholders stop matching it. */
export async function eraseBaseline(folder: string): Promise<void> {
  await rm(join(folder, recordFile), { force: true });
}
