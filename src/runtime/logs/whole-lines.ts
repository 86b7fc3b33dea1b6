import type { LogEntry } from "./log-parser.ts";

/** As in Docker, a longer line is passed on in parts. */
const lineBytesMax = 16 * 1024;
const newline = 0x0a;

/**
 * Joins the parts of each line, under the time of the first. conmon makes an entry of each write, and programs such as
 * Python without buffering write a line in several. Lines that are unfinished at the end come last.
 */
export async function* wholeLines(
  entries: AsyncIterable<LogEntry>,
): AsyncGenerator<LogEntry, void, void> {
  const begun = new Map<LogEntry["stream"], LogEntry>();
  for await (const entry of entries) {
    const start = begun.get(entry.stream);
    const line = start ? { ...start, data: Buffer.concat([start.data, entry.data]) } : entry;
    if (line.data.at(-1) === newline || line.data.length >= lineBytesMax) {
      begun.delete(entry.stream);
      yield line;
    } else {
      begun.set(entry.stream, line);
    }
  }
  yield* begun.values();
}
