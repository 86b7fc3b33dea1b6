import { lstatSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { makeFolderDurably, writeFileAtomic } from "../../base/atomic-file.ts";
import { errnoCode } from "../../base/errors.ts";
import { tryJson } from "../../base/json-field.ts";
import { cacheFolderName } from "../../project/checkout/generated-files.ts";

/** Beyond this, the oldest paths are forgotten, and the cluster keeps such a file until `--drop-file` names it. */
const pathsMax = 100_000;

/**
 * The private files that this working copy has had in deploys of one stack. A checkout's name cannot tell a deletion
 * from a new clone in the same place. This record can: it is itself an ignored file in the project, so a new clone lacks
 * it, and `git clean` removes it together with the files that it lists.
 */
export class SentFiles {
  readonly #folder: string;
  readonly #file: string;
  readonly #recorded: ReadonlySet<string>;
  readonly #added = new Set<string>();

  constructor(folder: string, stack: string) {
    this.#folder = folder;
    this.#file = join(folder, cacheFolderName, `sent-${stack}.json`);
    this.#recorded = new Set(readPaths(this.#file));
  }

  /** Whether an earlier deploy had this absolute path, and it no longer exists. */
  hasDeleted(path: string): boolean {
    return this.#recorded.has(relative(this.#folder, path)) && isGone(path);
  }

  add(path: string): void {
    this.#added.add(relative(this.#folder, path));
  }

  /** Never throws. Without the record, as in a read-only checkout, the cluster keeps the files and deploys say so. */
  async save(): Promise<void> {
    if ([...this.#added].every((path) => this.#recorded.has(path))) return;
    const paths = [...new Set([...this.#added, ...this.#recorded])].slice(0, pathsMax);
    try {
      await makeFolderDurably(join(this.#folder, cacheFolderName));
      await writeFileAtomic(join(this.#folder, cacheFolderName, ".gitignore"), "*\n");
      await writeFileAtomic(this.#file, JSON.stringify(paths));
    } catch (error) {
      if (errnoCode(error) === undefined) throw error;
    }
  }
}

function readPaths(file: string): string[] {
  try {
    const json = tryJson(readFileSync(file, "utf8"));
    return Array.isArray(json) ? json.filter((path) => typeof path === "string") : [];
  } catch {
    return [];
  }
}

// A path that cannot be examined, such as one in an unreadable folder, may still exist.
function isGone(path: string): boolean {
  try {
    lstatSync(path);
    return false;
  } catch (error) {
    return errnoCode(error) === "ENOENT" || errnoCode(error) === "ENOTDIR";
  }
}
