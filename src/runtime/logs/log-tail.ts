import { fstat, read } from "node:fs";
import { promisify } from "node:util";
import { HeadParser, headLengthMax, type RecordHead } from "./log-parser.ts";

const chunkBytes = 64 * 1024;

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
  isWanted: (head: RecordHead) => boolean,
): Promise<LogPosition> {
  let found = 0;
  let start: LogPosition | undefined;
  let end: LogPosition | undefined;
  for (const [file, fd] of [...fds.entries()].reverse()) {
    for await (const records of recordsBackward(fd)) {
      for (const { head, offset, endOffset } of records) {
        end ??= { file, offset: endOffset };
        if (count === 0) return end;
        if (head === undefined || !isWanted(head)) continue;
        if (head.isEnd) {
          if (found === count) return start ?? end;
          found += 1;
        }
        // An entry without a newline belongs to the line that a later entry completes, or will complete.
        start = { file, offset };
      }
    }
  }
  return start ?? end ?? { file: 0, offset: 0 };
}

interface FoundRecord {
  /** Undefined if the record is damaged. */
  readonly head: RecordHead | undefined;
  readonly offset: number;
  readonly endOffset: number;
}

/** The complete records of a file in reverse order, one chunk at a time. */
async function* recordsBackward(fd: number): AsyncGenerator<FoundRecord[], void, void> {
  const heads = new HeadParser();
  // A chunk overlaps the next one, for the head of a record that begins at its end.
  const buffer = Buffer.allocUnsafe(chunkBytes + headLengthMax);
  let endOffset: number | undefined;
  for (let { size: position } = await promisify(fstat)(fd); position > 0;) {
    const length = Math.min(chunkBytes, position);
    position -= length;
    const { bytesRead } = await promisify(read)(fd, buffer, 0, length + headLengthMax, position);
    const chunk = buffer.subarray(0, bytesRead);
    const records: FoundRecord[] = [];
    const addRecordAt = (at: number): void => {
      const offset = position + at;
      if (endOffset !== undefined)
        records.push({ head: heads.parse(chunk, at), offset, endOffset });
      endOffset = offset;
    };
    for (let at = chunk.lastIndexOf(0x0a, length - 1); at >= 0;) {
      addRecordAt(at + 1);
      at = at === 0 ? -1 : chunk.lastIndexOf(0x0a, at - 1);
    }
    if (position === 0) addRecordAt(0);
    yield records;
  }
}
