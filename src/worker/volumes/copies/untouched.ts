import { lstat, opendir, readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { writeFileAtomic } from "../../../base/atomic-file.ts";

// A managed volume has no data until a task writes a file. The file `given` beside the data has a line for each file that
// came from the image or the project. The file `covered` has one for each mount point. In any doubt a volume has data.

/** A volume with more files and folders counts as data, so that a look at it stays cheap. */
const entriesMax = 256;

/** Whether the folder has only the files that the node has put there, as they were. */
export async function isUntouched(dataPath: string): Promise<boolean> {
  const given = await readGiven(dataPath);
  const found = await listFiles(dataPath, given.size, await readCovered(dataPath, given));
  return (
    found?.size === given.size && [...found].every(([path, stamp]) => given.get(path) === stamp)
  );
}

/** Runs `seed`, whose files do not count as data. No task may be able to create a file meanwhile. */
export async function seedFiles(dataPath: string, seed: () => Promise<void>): Promise<void> {
  const wasUntouched = await isUntouched(dataPath);
  await seed();
  if (!wasUntouched) return;
  const given = await readGiven(dataPath);
  const found = await listFiles(dataPath, entriesMax, await readCovered(dataPath, given));
  if (found === undefined) return;
  if (found.size === given.size && [...found.keys()].every((path) => given.has(path))) return;
  const lines = [...found].map(([path, stamp]) => `${given.get(path) ?? stamp} ${path}\n`);
  await writeFileAtomic(givenPath(dataPath), lines.join(""));
}

/** From now on, empty files at these relative paths do not count as data. */
export async function noteMountPoints(dataPath: string, paths: readonly string[]): Promise<void> {
  const known = await readCovered(dataPath, new Map());
  const all = [...new Set([...known, ...paths])].slice(0, entriesMax);
  if (all.length > known.length) await writeFileAtomic(coveredPath(dataPath), all.join("\n"));
}

/** Whether the folder has only folders and mount points. Files at its top whose names begin with a dot do not count. */
export async function hasNoFiles(folder: string, mountPoints: readonly string[]): Promise<boolean> {
  const found = await listFiles(folder, entriesMax, mountPoints);
  return found !== undefined && [...found.keys()].every((path) => /^\.[^/]*$/.test(path));
}

async function readGiven(dataPath: string): Promise<Map<string, string>> {
  const text = await readFile(givenPath(dataPath), "utf8").catch(() => "");
  const lines = [...text.matchAll(/^(\S+) (.+)$/gm)];
  return new Map(lines.map(([, stamp = "", path = ""]) => [path, stamp]));
}

// The mount points at which the image has no file.
async function readCovered(dataPath: string, given: Map<string, string>): Promise<string[]> {
  const text = await readFile(coveredPath(dataPath), "utf8").catch(() => "");
  return text.split("\n").filter((path) => path !== "" && !given.has(path));
}

// The size and time of each file; undefined if there are too many, or the folder changes meanwhile.
async function listFiles(
  root: string,
  filesMax: number,
  mountPoints: readonly string[],
): Promise<Map<string, string> | undefined> {
  const files = new Map<string, string>();
  const folders = [""];
  try {
    for (const folder of folders) {
      for await (const entry of await opendir(join(root, folder))) {
        const path = join(folder, entry.name);
        if (entry.isDirectory()) folders.push(path);
        else if (!entry.isSocket()) {
          const { size, mtimeMs } = await lstat(join(root, path));
          if (size > 0 || !mountPoints.includes(path)) files.set(path, `${size}:${mtimeMs}`);
        }
        if (files.size > filesMax || files.size + folders.length > entriesMax) return undefined;
      }
    }
  } catch {
    return undefined;
  }
  return files;
}

function coveredPath(dataPath: string): string {
  return join(dirname(dataPath), "covered");
}

function givenPath(dataPath: string): string {
  return join(dirname(dataPath), "given");
}
