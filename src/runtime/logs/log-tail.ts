import { fstat, read } from "node:fs";
import { promisify } from "node:util";
import { type LogEntry, parseLogLine } from "./log-parser.ts";

const chunkBytes = 64 * 1024;
const newline = 0x0a;

/** An offset in one of the files of a log, which is given by its index. */
export interface LogPosition {
  readonly file: number;
  readonly offset: number;
}

/**
 * Finds the position in a log at which the last `count` selected lines begin. This is the end of the last complete
 * line when `count` is 0 or no line is selected. Reads backward from the end of the log, so that a long log costs no
 * more than a short one. The entries into which conmon splits a long line count as one line.
 */
export async function findTail(
  fds: readonly number[],
  count: number,
  isWanted: (entry: LogEntry) => boolean,
): Promise<LogPosition> {
  let found = 0;
  let start: LogPosition | undefined;
  let end: LogPosition | undefined;
  for await (const { line, file, offset } of logBackward(fds)) {
    end ??= { file, offset: offset + line.length + 1 };
    if (count === 0) return end;
    const entry = parseLogLine(line);
    if (entry === undefined || !isWanted(entry)) continue;
    if (entry.data.at(-1) === newline) {
      if (found === count) break;
      found += 1;
    }
    // An entry without a newline belongs to the line that a later entry completes, or will complete.
    start = { file, offset };
  }
  return start ?? end ?? { file: 0, offset: 0 };
}

async function* logBackward(
  fds: readonly number[],
): AsyncGenerator<LogPosition & { readonly line: Buffer }> {
  for (const [file, fd] of [...fds.entries()].reverse()) {
    const { size } = await promisify(fstat)(fd);
    for await (const found of linesBackward(fd, size)) yield { ...found, file };
  }
}

/** The complete lines of a file in reverse order, without their newlines. */
async function* linesBackward(
  fd: number,
  size: number,
): AsyncGenerator<{ readonly line: Buffer; readonly offset: number }, void, void> {
  let position = size;
  // The end of a line whose beginning has not been read yet; undefined until the last newline is found.
  let rest: Buffer | undefined;
  while (position > 0) {
    const length = Math.min(chunkBytes, position);
    position -= length;
    const chunk = Buffer.alloc(length);
    await promisify(read)(fd, chunk, 0, length, position);
    let end = length;
    for (;;) {
      const lineBreak = end === 0 ? -1 : chunk.lastIndexOf(newline, end - 1);
      if (lineBreak < 0) break;
      const head = chunk.subarray(lineBreak + 1, end);
      if (rest !== undefined)
        yield { line: Buffer.concat([head, rest]), offset: position + lineBreak + 1 };
      rest = Buffer.alloc(0);
      end = lineBreak;
    }
    if (rest !== undefined) rest = Buffer.concat([chunk.subarray(0, end), rest]);
  }
  if (rest !== undefined) yield { line: rest, offset: 0 };
}
