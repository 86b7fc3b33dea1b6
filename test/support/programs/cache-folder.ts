import { createHash, randomUUID } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { until } from "../until.ts";

const root = process.env["SKEP_TEST_CACHE"] ?? "/var/cache/skep-test";
/** Of one kind: those that several trees of sources want by turns. */
const entriesMax = 3;
const makingTimeoutMs = 1_800_000;
const idFile = "id";
/** "bookworm-0123abcd" is an entry, "bookworm-0123abcd.1234" one that process 1234 is making. */
const unfinished = /^(.*)\.(\d+)$/;

/**
 * A folder that `make` fills once and that later runs find again, as long as `inputs`, everything that it depends on,
 * are the same. It gets its name when it is complete; of several processes that want it at once, one makes it. Of each
 * kind, the entries used last are kept.
 */
export async function cachedFolder(
  kind: string,
  inputs: readonly string[],
  make: (folder: string) => Promise<void>,
): Promise<string> {
  mkdirSync(root, { recursive: true });
  removeOld(kind);
  const hash = createHash("sha256").update(JSON.stringify(inputs)).digest("hex").slice(0, 12);
  const name = `${kind}-${hash}`;
  const folder = join(root, name);
  // Another caller in this process may begin between the end of the wait and the next line.
  while (isBeingMade(name)) {
    await until(`the making of ${folder}`, makingTimeoutMs, () => !isBeingMade(name), 500);
  }
  if (!existsSync(folder)) {
    const draft = `${folder}.${process.pid}`;
    mkdirSync(draft);
    try {
      await make(draft);
      writeFileSync(join(draft, idFile), randomUUID());
      renameSync(draft, folder);
    } finally {
      rmSync(draft, { recursive: true, force: true });
    }
  }
  const now = new Date();
  utimesSync(folder, now, now);
  return folder;
}

/** Tells this making of a cached folder from another with the same inputs, whose bytes may differ. */
export function idOfCached(folder: string): string {
  return readFileSync(join(folder, idFile), "utf8");
}

function isBeingMade(name: string): boolean {
  return readdirSync(root).some((entry) => {
    const [, made, pid] = unfinished.exec(entry) ?? [];
    return made === name && existsSync(`/proc/${pid}`);
  });
}

/** Removes what a killed process left unfinished, and all but the latest entries of a kind. */
function removeOld(kind: string): void {
  const finished: { path: string; usedMs: number }[] = [];
  for (const entry of readdirSync(root)) {
    const maker = unfinished.exec(entry)?.[2];
    const path = join(root, entry);
    const usedMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (maker !== undefined && !existsSync(`/proc/${maker}`)) remove(path);
    if (maker === undefined && entry.startsWith(`${kind}-`)) finished.push({ path, usedMs });
  }
  const oldest = finished.sort((a, b) => b.usedMs - a.usedMs).slice(entriesMax);
  for (const { path } of oldest) remove(path);
}

function remove(folder: string): void {
  rmSync(folder, { recursive: true, force: true });
}
