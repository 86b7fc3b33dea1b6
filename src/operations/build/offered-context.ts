import { createHash } from "node:crypto";
import { closeSync, constants, openSync, readSync } from "node:fs";
import { hostname } from "node:os";
import { join, resolve } from "node:path";
import type { EntryJson } from "../../api/wire/build-session.ts";
import type { RequestedFiles } from "../../base/file-selection/match-source.ts";
import { streamChunkBytes } from "../../base/young-garbage.ts";
import { contextEntries, type LocalContext } from "./context-files.ts";

const entriesPerLine = 200;

/**
 * A build context that is sent incrementally: the daemon first gets the file list, then requests the files it has not
 * cached.
 */
export class OfferedContext {
  readonly #context: LocalContext;
  readonly #listed: (readonly [name: string, size: number])[] = [];

  constructor(context: LocalContext) {
    this.#context = context;
  }

  /**
   * Identifies the daemon's cached copy: `key` by machine and path, `selection` by ignore rules and view. A view
   * changes the context without touching the disk: it adds files, hides files or changes their modes.
   */
  get identity(): { key: string; selection: string } {
    const digest = (text: string) => createHash("sha256").update(text).digest("hex");
    const { directory, rules, view } = this.#context;
    return {
      key: digest(`${hostname()}:${resolve(directory)}`),
      selection: digest(rules + (view?.name ?? "")),
    };
  }

  *listLines(wanted: RequestedFiles | undefined): Generator<string> {
    this.#listed.length = 0;
    this.#context.onList?.(this.#context, wanted);
    let line: EntryJson[] = [];
    for (const entry of contextEntries(this.#context, wanted)) {
      const [name, , , size] = entry;
      this.#listed.push([name, size]);
      line.push(entry);
      if (line.length < entriesPerLine) continue;
      yield `${JSON.stringify(line)}\n`;
      line = [];
    }
    yield `${JSON.stringify(line)}\n`;
  }

  /**
   * Streams the contents of the files at these list positions. A file that has grown since listing, such as a log, is
   * truncated.
   */
  *contents(positions: readonly number[]): Generator<Buffer> {
    let chunk = Buffer.allocUnsafe(streamChunkBytes);
    let filled = 0;
    for (const position of positions) {
      const [name, size] = this.#listed[position] ?? [];
      if (name === undefined || !size)
        throw new Error("the daemon wants a file that is not listed");
      // Files that the view adds exist only in memory.
      const added = this.#context.view?.added.get(join(this.#context.directory, name));
      if (added) {
        yield Buffer.concat([chunk.subarray(0, filled), added.data]);
        filled = 0;
        continue;
      }
      const file = openSync(
        join(this.#context.directory, name),
        constants.O_NOFOLLOW | constants.O_NONBLOCK,
      );
      try {
        for (let remaining = size; remaining > 0;) {
          const count = readSync(
            file,
            chunk,
            filled,
            Math.min(remaining, chunk.length - filled),
            null,
          );
          if (count === 0) throw new Error(`${name} has changed while it was sent`);
          remaining -= count;
          filled += count;
          if (filled < chunk.length) continue;
          yield chunk;
          chunk = Buffer.allocUnsafe(streamChunkBytes);
          filled = 0;
        }
      } finally {
        closeSync(file);
      }
    }
    yield chunk.subarray(0, filled);
  }
}
