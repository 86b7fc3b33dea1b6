import { attributeTitle } from "./attributes.ts";

// A manifest has one line for each file of a volume, in depth-first order with sorted names: an `Entry` as JSON, a tab,
// and "DEVICE:INODE" if the file may have further names. It is Latin-1, which preserves every byte of a name. Backups
// store it and nodes exchange it, so another format needs another tag and another SendStep.
//
// In a backup, the inode may be followed by a space and the values of the attributes that restic can lose. They are the
// same for all names of an inode, so a reader may take them for a part of it.

/** The metadata of one file. */
export type Entry = readonly [
  /** Relative to the volume, whose top folder is "". */
  path: string,
  /** Includes the file type. */
  mode: number,
  uid: number,
  gid: number,
  /** The size of a regular file, the target of a symbolic link, or the number of a device. */
  detail: number | string,
  /** The digest of each portable extended attribute, sorted by name. */
  attributes: readonly (readonly [name: string, digest: string])[],
];

const permissionBits = 0o7777;
const symlinkType = 0o120000;
const fileType = 0o100000;
const deviceTypes = [0o020000, 0o060000];
/** Longer names are shown by their end. */
const shownLengthMax = 100;

/** A line holds no values if they are larger than this together. */
export const valuesBytesMax = 1024 * 1024;

/** A line with `values` needs an inode. */
export function formatLine(
  entry: Entry,
  inode: string,
  values: readonly (readonly [name: string, value: Buffer])[] = [],
): string {
  const encoded = values.map(([name, value]) => [name, value.toString("base64")]);
  const suffix = encoded.length > 0 ? ` ${JSON.stringify(encoded)}` : "";
  return `${JSON.stringify(entry)}\t${inode}${suffix}\n`;
}

/** The values of attributes in a line, by their names. */
export function valuesOf(line: string): Map<string, Buffer> {
  const space = line.indexOf(" ", line.lastIndexOf("\t"));
  const encoded = space < 0 ? [] : (JSON.parse(line.slice(space)) as [string, string][]);
  return new Map(encoded.map(([name, value]) => [name, Buffer.from(value, "base64")]));
}

/** Splits a line into the entry's JSON and its inode. Equal entries have the same JSON. */
export function splitLine(line: string): [json: string, inode: string] {
  const tab = line.lastIndexOf("\t");
  const space = line.indexOf(" ", tab);
  return [line.slice(0, tab), line.slice(tab + 1, space < 0 ? undefined : space)];
}

/** Whether the entry is a symbolic link or a device, which behaves the same whether or not its names share an inode. */
export function isReference(json: string): boolean {
  const type = (JSON.parse(json) as Entry)[1] & ~permissionBits;
  return type === symlinkType || deviceTypes.includes(type);
}

/** Whether the first path precedes the second in a manifest. */
export function precedes(a: string, b: string): boolean {
  return a.replaceAll("/", "\0") < b.replaceAll("/", "\0");
}

/** A path from a manifest, for messages. */
export function quotePath(path: string): string {
  return JSON.stringify(decode(path) || ".");
}

/** Says how a copy differs from its original, which has the same path. */
export function describeDifference(original: Entry, copy: Entry): string {
  const [path, mode, uid, gid, detail, attributes] = original;
  const [, copyMode, copyUid, copyGid, copyDetail, copyAttributes] = copy;
  const file = quotePath(path);
  const type = mode & ~permissionBits;
  if (type !== (copyMode & ~permissionBits)) return `${file} has become another type of file`;
  if (uid !== copyUid || gid !== copyGid)
    return `${file} has the owner ${copyUid}:${copyGid} instead of ${uid}:${gid}`;
  // Attributes come before the mode, because a change of the ACL also changes the mode.
  const [wanted, found] = [new Map(attributes), new Map(copyAttributes)];
  for (const name of [...wanted.keys(), ...found.keys()]) {
    if (wanted.get(name) === found.get(name)) continue;
    const title = attributeTitle(decode(name));
    if (!found.has(name)) return `${file} has lost its ${title}`;
    return `${file} has ${wanted.has(name) ? "a different" : "an additional"} ${title}`;
  }
  const octal = (bits: number) => (bits & permissionBits).toString(8).padStart(4, "0");
  if (mode !== copyMode) return `${file} has the mode ${octal(copyMode)} instead of ${octal(mode)}`;
  if (type === fileType) return `${file} has ${copyDetail} bytes instead of ${detail}`;
  return `${file} has a different ${type === symlinkType ? "link target" : "device number"}`;
}

function decode(name: string): string {
  return String(Buffer.from(name.slice(-shownLengthMax), "latin1"));
}
