import { createReadStream } from "node:fs";
import { appendFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "../../../../base/command.ts";
import { type Entry, quotePath } from "./entry.ts";
import { linesOf } from "./lines.ts";

const bufferLengthMax = 256 * 1024;
const sortTimeoutMs = 3_600_000;

/**
 * Checks that two names share an inode in a copy exactly if they do in the original. Link counts cannot show that, as
 * they include names outside the volume. The inodes are sorted on disk, since every file may have several names.
 */
export class HardLinkCheck {
  readonly #folder: string;
  readonly #file: string;
  #buffer = "";
  #hasFile = false;

  constructor(workFolder: string) {
    this.#folder = workFolder;
    this.#file = join(workFolder, "hard-links");
  }

  /** Adds a name with its inodes on both sides. An inode is "" if it has no other name. */
  async add(json: string, original: string, copy: string): Promise<void> {
    if (original !== "") this.#buffer += `original ${original}\t${copy}\t${json}\n`;
    if (copy !== "") this.#buffer += `copy ${copy}\t${original}\t${json}\n`;
    if (this.#buffer.length > bufferLengthMax) await this.#flush();
  }

  /** Describes each name whose links differ. */
  async *differences(signal: AbortSignal): AsyncGenerator<string> {
    if (this.#buffer === "" && !this.#hasFile) return;
    await this.#flush();
    const sort = ["LC_ALL=C", "sort", "-S", "8M", "-T", this.#folder, "-o", this.#file, this.#file];
    await runCommand("env", sort, { timeoutMs: sortTimeoutMs, signal });
    let first: readonly string[] = [];
    for await (const line of linesOf(createReadStream(this.#file, { signal }))) {
      const fields = line.split("\t");
      const [inode = "", otherInode] = fields;
      if (inode !== first[0]) first = fields;
      else if (otherInode === "" || otherInode !== first[1]) {
        const verb = inode.startsWith("original") ? "is no longer" : "has become";
        yield `${pathIn(fields)} ${verb} a hard link to ${pathIn(first)}`;
      }
    }
    await rm(this.#file);
  }

  async #flush(): Promise<void> {
    // The first write replaces what an interrupted check has left.
    await appendFile(this.#file, this.#buffer, {
      encoding: "latin1",
      flag: this.#hasFile ? "a" : "w",
    });
    this.#buffer = "";
    this.#hasFile = true;
  }
}

function pathIn([, , json = ""]: readonly string[]): string {
  return quotePath((JSON.parse(json) as Entry)[0]);
}
