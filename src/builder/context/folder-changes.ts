import { createHash, randomUUID } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import type { OfferedEntry } from "../../model/images/offered-folder.ts";

/**
 * For each name in a kept context, a mark that differs when the entry does. It begins with the first letter of the
 * type. Parents come before their entries.
 */
export type Marks = Map<string, string>;

export interface Changes {
  /** Names that are gone or have another type now, each before its parent. */
  readonly removed: readonly string[];
  readonly wanted: readonly OfferedEntry[];
}

/** Other work gets its turn after so many entries. */
const entriesPerTurn = 2000;
const blockBytes = 4096;

/**
 * Describes a client's list. Returns undefined unless it is a plain tree, in which each name is where it says: then no
 * path leads through a link, and names can be removed later without a check.
 */
export async function describeList(
  entries: readonly OfferedEntry[],
): Promise<{ marks: Marks; digest: string; bytes: number } | undefined> {
  const marks: Marks = new Map();
  const hash = createHash("sha256");
  let bytes = 0;
  for (const { name, type, mode, size, mtimeMs, linkname, stamp } of entries) {
    const parent = parentOf(name);
    // Unpacking gives names that begin with ".wh." a meaning of their own.
    if (/(^|\/)(\.{0,2}$|\.wh\.)|^\/|\0/.test(name) || marks.has(name)) return undefined;
    if (parent !== "" && !isFolderMark(marks.get(parent))) return undefined;
    const version = type === "file" ? `${size} ${stamp || randomUUID()}` : linkname;
    const mark = `${type[0]}${mode} ${mtimeMs} ${version}`;
    marks.set(name, mark);
    hash.update(`${name}\0${mark}\0`);
    bytes += Math.ceil((size || 1) / blockBytes) * blockBytes;
    if (marks.size % entriesPerTurn === 0) await setImmediate();
  }
  return { marks, digest: hash.digest("hex"), bytes };
}

/** What turns a folder with the marks `old` into one with `entries`, whose marks are `fresh`. */
export async function changesOf(
  old: Marks,
  fresh: Marks,
  entries: readonly OfferedEntry[],
): Promise<Changes> {
  const removed: string[] = [];
  // A folder is written again when one of its entries is, which gives it back its time.
  const touched = new Set<string>();
  let count = 0;
  for (const [name, mark] of old) {
    if (fresh.get(name)?.[0] !== mark[0]) {
      removed.push(name);
      touched.add(parentOf(name));
    }
    if (++count % entriesPerTurn === 0) await setImmediate();
  }
  for (const [name, mark] of fresh) {
    if (old.get(name) !== mark) touched.add(name).add(parentOf(name));
    if (++count % entriesPerTurn === 0) await setImmediate();
  }
  return { removed: removed.reverse(), wanted: entries.filter(({ name }) => touched.has(name)) };
}

export function isFolderMark(mark: string | undefined): boolean {
  return mark?.[0] === "d";
}

function parentOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf("/")));
}
