import { StringDecoder } from "node:string_decoder";
import { setImmediate } from "node:timers/promises";
import { ClusterError } from "../../../base/errors.ts";
import { tryJson } from "../../../base/json-field.ts";
import { byText } from "../../../base/lists.ts";

/** A snapshot in the repository. */
export interface Snapshot {
  readonly id: string;
  readonly timeMs: number;
  readonly host: string;
  readonly tags: readonly string[];
  readonly paths: readonly string[];
}

/** A line of `restic backup`, `restore` or `ls` with `--json`. */
export interface Message {
  readonly message_type?: string;
  readonly bytes_done?: number;
  readonly bytes_restored?: number;
  readonly total_bytes?: number;
  readonly snapshot_id?: string;
  readonly total_bytes_processed?: number;
  readonly files_unmodified?: number;
  readonly path?: string;
  readonly type?: string;
  readonly mode?: number;
}

interface ListedSnapshot {
  readonly id: string;
  readonly time: string;
  readonly hostname?: string;
  readonly tags?: readonly string[];
  readonly paths?: readonly string[];
}

/** The start of a longer line is dropped. */
const lineLengthMax = 1024 * 1024;
/** Parsing this much JSON takes a few milliseconds. */
const batchBytes = 256 * 1024;
/** Marks the boundary between two snapshots. Cannot occur inside a JSON string, where quotes are escaped. */
const snapshotSeparator = ',{"time":';

/**
 * Parses the output of `restic snapshots --json`, oldest first. Throws INTERNAL unless each has its id and time,
 * because the list decides which backups expire.
 */
export function parseSnapshots(json: string): Snapshot[] {
  const listed = parseList<ListedSnapshot>(
    "snapshots",
    json,
    ({ time }) => !Number.isNaN(Date.parse(time)),
  );
  return listed
    .map(({ id, time, hostname = "", tags = [], paths = [] }) => {
      return { id, timeMs: Date.parse(time), host: hostname, tags, paths };
    })
    .sort(byTime);
}

/** Like `parseSnapshots`, but yields to the event loop between batches, since a list may have tens of megabytes. */
export async function parseSnapshotsInBatches(json: Buffer): Promise<Snapshot[]> {
  const batches: Snapshot[][] = [];
  // Each batch is parsed as an array of its own. The first already has its "[", and the last its "]".
  let [start, opening] = [0, ""];
  for (;;) {
    const end = json.indexOf(snapshotSeparator, start + batchBytes);
    if (end < 0) break;
    batches.push(parseSnapshots(`${opening}${json.toString("utf8", start, end)}]`));
    [start, opening] = [end + 1, "["];
    await setImmediate();
  }
  batches.push(parseSnapshots(`${opening}${json.toString("utf8", start)}`));
  return batches.flat().sort(byTime);
}

/** Orders snapshots from the oldest to the newest. */
export function byTime(a: Snapshot, b: Snapshot): number {
  return a.timeMs - b.timeMs || byText(a.id, b.id);
}

/** The ids in the output of `restic list`. */
export function parseIds(output: string): string[] {
  return output.match(/^[\da-f]{64}$/gm) ?? [];
}

/** The key in use, from the output of `restic key list --json`. */
export function currentKeyId(json: string): string {
  const keys = parseList<{ readonly id: string; readonly current: boolean }>("key list", json);
  return keys.find(({ current }) => current)?.id ?? "";
}

/** Returns a stdout handler that calls `onMessage` for each line containing a JSON object. */
export function messageReader(onMessage: (message: Message) => void): (chunk: Buffer) => void {
  const decoder = new StringDecoder();
  let rest = "";
  return (chunk) => {
    const lines = (rest + decoder.write(chunk)).split("\n");
    rest = (lines.pop() ?? "").slice(-lineLengthMax);
    for (const message of lines.map(parseMessage)) if (message !== undefined) onMessage(message);
  };
}

function parseList<T extends { readonly id: string }>(
  command: string,
  json: string,
  isValid: (item: T) => boolean = () => true,
): readonly T[] {
  try {
    const items = (JSON.parse(json) ?? []) as readonly T[];
    if (items.every((item) => typeof item.id === "string" && isValid(item))) return items;
  } catch {
    // Not JSON, or not an array of objects: throw below.
  }
  throw new ClusterError(
    "INTERNAL",
    `the output of "restic ${command} --json" cannot be read, so try another version of restic: ${JSON.stringify(json.slice(0, 200))}`,
  );
}

function parseMessage(line: string): Message | undefined {
  // Older versions of restic print some plain text between the messages.
  return line.includes("{")
    ? (tryJson(line.slice(line.indexOf("{"))) as Message | undefined)
    : undefined;
}
