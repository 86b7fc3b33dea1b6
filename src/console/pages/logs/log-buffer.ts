import type { LogLineJson, LogRecordJson } from "../../../api/wire/log-line.ts";
import { byText } from "../../../base/lists.ts";
import { SeenLines } from "../../../client/text/seen-lines.ts";
import { plainText } from "../components/plain-text.ts";

/** Older lines are dropped. */
export const linesMax = 2000;
/** Longer lines are cut. */
const lineLengthMax = 4096;
/** Above this number of requested lines, each task gets an equal share. */
const requestedLinesMax = 10 * linesMax;

/** The `tail` of a request. It applies to each task, and any one of them may have written all the newest lines. */
export function tailPerTask(taskCount: number): number {
  return Math.min(linesMax, Math.ceil(requestedLinesMax / taskCount));
}

/** A line whose `Text` is ready to be shown. */
export interface LogLine extends LogLineJson {
  readonly key: number;
}

/** Keeps the newest lines of a log that arrives as JSON. */
export class LogBuffer {
  /** The daemon's explanation for missing lines. */
  error: string | undefined;
  readonly #decoder = new TextDecoder();
  // `true` says that the log is requested with `tail`, so older lines are missing on purpose.
  readonly #seen = new SeenLines(true);
  #isNew: (line: LogLineJson) => boolean = () => true;
  #lines: LogLine[] = [];
  #rest = "";
  #count = 0;

  push(chunk: Uint8Array): void {
    const texts = (this.#rest + this.#decoder.decode(chunk, { stream: true })).split("\n");
    this.#rest = texts.pop() ?? "";
    for (const record of texts.map(parse)) {
      if ("error" in record) this.error = record.error.replace(/^warning: /, "");
      else if ("warning" in record) this.error = record.warning;
      else if (this.#isNew(record)) this.#add(record);
    }
    if (this.#lines.length > 2 * linesMax) this.#trim();
  }

  /** Prepares for a follow-up request, and returns its `since` value. Lines already seen will be skipped. */
  resume(): number {
    const { sinceSeconds, isNew } = this.#seen.resume();
    this.#isNew = isNew;
    return sinceSeconds;
  }

  /** The lines of all tasks, in the order of their times. */
  lines(): readonly LogLine[] {
    this.#trim();
    return [...this.#lines];
  }

  #trim(): void {
    this.#lines = this.#lines.sort((a, b) => byText(a.Time, b.Time)).slice(-linesMax);
  }

  #add({ Bytes: _, ...line }: LogLineJson): void {
    this.#seen.add(line);
    this.#count += 1;
    const text = plainText(line.Text);
    // `join` forces a copy; a V8 string slice would keep the whole original text alive.
    const Text = text.length > lineLengthMax ? [text.slice(0, lineLengthMax), "…"].join("") : text;
    this.#lines.push({ ...line, Text, key: this.#count });
  }
}

/** JSON records end in "\r", then a line feed. Anything else is the plain log of dockerd. */
function parse(text: string): LogRecordJson {
  if (text.startsWith('{"') && text.endsWith("}\r")) return JSON.parse(text) as LogRecordJson;
  return { error: "This daemon is not Skep's, so its logs cannot be shown." };
}
