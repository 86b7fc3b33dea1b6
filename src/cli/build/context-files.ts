import { lstatSync, readdirSync, readlinkSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { EntryJson } from "../../api/wire/build-session.ts";
import { decodeLeniently } from "../../base/decode-text.ts";
import { ClusterError, errnoCode, errorMessage } from "../../base/errors.ts";
import { Dockerignore } from "../../base/file-selection/dockerignore.ts";

/** A folder with the text of its ignore file. */
export interface LocalContext {
  readonly directory: string;
  readonly rules: string;
  readonly ignore: Dockerignore;
}

/** As with BuildKit, the rules beside a Dockerfile replace those of the context. Throws INVALID_ARGUMENT. */
export async function openContext(
  directory: string,
  dockerfilePath?: string,
): Promise<LocalContext> {
  const own = dockerfilePath && (await readRules(`${dockerfilePath}.dockerignore`));
  const rules = own ?? (await readRules(join(directory, ".dockerignore"))) ?? "";
  return { directory, rules, ignore: new Dockerignore(rules) };
}

/** All that is not ignored, parents first. The calls block, which makes them several times as fast. */
export function* contextEntries(context: LocalContext, below = ""): Generator<EntryJson> {
  const { directory, ignore } = context;
  for (const child of readdirSync(join(directory, below), { withFileTypes: true })) {
    const name = join(below, child.name);
    if (!ignore.ignores(name)) {
      yield* entryOf(join(directory, name), name);
      if (child.isDirectory()) yield* contextEntries(context, name);
    } else if (child.isDirectory() && ignore.mayIncludeBelow(name)) {
      const included = contextEntries(context, name);
      const first = included.next();
      if (first.done === true) continue;
      // The keys of earlier deploys have this mode for an ignored parent.
      yield [name, "directory", 0o755, 0, timeOf(lstatSync(join(directory, name))), ""];
      yield first.value;
      yield* included;
    }
  }
}

export function unreadableContext(cause: unknown): ClusterError {
  const message = `cannot read the build context: ${errorMessage(cause)}`;
  return new ClusterError("FAILED_PRECONDITION", message, { cause });
}

// Sockets, pipes and devices are left out.
function entryOf(path: string, name: string): EntryJson[] {
  const found = lstatSync(path);
  const [mode, time] = [found.mode & 0o7777, timeOf(found)];
  if (found.isDirectory()) return [[name, "directory", mode, 0, time, ""]];
  if (found.isSymbolicLink()) return [[name, "symlink", mode, 0, time, readlinkSync(path)]];
  if (!found.isFile()) return [];
  // No program can set this time back, but a file can change again within the same tick of the file system's clock.
  const tickMs = found.ctimeMs % 1000 === 0 ? 2000 : 20;
  const stamp = Date.now() - found.ctimeMs < tickMs ? "" : `${found.ino} ${found.ctimeMs}`;
  return [[name, "file", mode, found.size, time, stamp]];
}

function timeOf({ mtimeMs }: { mtimeMs: number }): number {
  return Math.max(0, Math.floor(mtimeMs));
}

function readRules(path: string): Promise<string | undefined> {
  return readFile(path).then(decodeLeniently, (cause: unknown) => {
    if (errnoCode(cause) === "ENOENT") return undefined;
    throw new ClusterError("INVALID_ARGUMENT", `cannot read ${path}: ${errorMessage(cause)}`, {
      cause,
    });
  });
}
