import { once } from "node:events";
import type { Readable } from "node:stream";
import { byText } from "../../base/lists.ts";
import { type Frame, frameBatches } from "../../client/connection/frames.ts";
import { requireGrepSupport } from "../../client/connection/require-grep.ts";
import type { Ref } from "../../client/routes/api.ts";
import type { Session } from "../session.ts";
import { LogOutput } from "../text/log-output.ts";
import { type LogFilterFlags, parseLogFilter, showRange } from "./log-filter.ts";
import { type MakeLabel, TaskLabels } from "./task-labels.ts";

export interface LogFlags extends LogFilterFlags {
  readonly timestamps?: boolean;
  /** Whether to show the attributes that the logging driver adds. */
  readonly details?: boolean;
  /** Makes the prefix of a line from its attributes. Absent for the log of a single container. */
  readonly prefix?: MakeLabel;
  /** The log has lines of several tasks, which are sorted by time unless `follow` is set. */
  readonly merged?: boolean;
  /** The container has a terminal, so its output is not framed. */
  readonly tty?: boolean;
  /** Asks for a service's access log instead of the output of its tasks. */
  readonly access?: boolean;
  /** Also asks for the logs of removed tasks. */
  readonly kept?: boolean;
}

/** Copies an object's logs to standard output and standard error, until they end or Ctrl-C is pressed. */
export async function copyLogs(
  session: Session,
  { kind, id }: Ref<"services" | "tasks" | "stacks" | "containers" | "jobRuns">,
  flags: LogFlags,
): Promise<void> {
  const { prefix, timestamps = false, details = false } = flags;
  const isOrdered = flags.merged === true && flags.tty !== true && flags.follow !== true;
  const query = {
    stdout: 1,
    stderr: 1,
    follow: flags.follow ? 1 : 0,
    ...parseLogFilter(flags, session.now()),
    timestamps: timestamps || isOrdered ? 1 : 0,
    details: prefix === undefined && !details ? 0 : 1,
    ...(flags.kept && { kept: 1 }),
    ...(flags.access && { access: 1 }),
  };
  const body = await session.client[kind].logs(id, { ...query, signal: session.interrupted });
  requireGrepSupport(query, body);
  showRange(query);
  const outputs = { stdout: new LogOutput(process.stdout), stderr: new LogOutput(process.stderr) };
  const labels = prefix && new TaskLabels({ timestamps, details }, prefix);
  // A task's last line may lack a newline. With --grep, add one so that the next match is not appended to it.
  const endsLines = query.grep !== undefined && !flags.tty;
  const write = async (stream: Line["stream"], text: string): Promise<void> => {
    if (text === "") return;
    // Both streams may lead to one pipe, where a line must not overtake those that are still buffered.
    const other = stream === "stdout" ? process.stderr : process.stdout;
    if (other.writableLength > 0) await new Promise((resolve) => other.write("", resolve));
    if (!outputs[stream].write(Buffer.from(text, "latin1"))) await once(process[stream], "drain");
  };
  try {
    const read = linesOf(body, flags.tty === true);
    for await (const lines of isOrdered ? inTimeOrder(read) : read) {
      let [stream, pending]: [Line["stream"], string] = ["stdout", ""];
      for (const line of lines) {
        if (line.stream !== stream || pending.length > writeBytesMax) {
          await write(stream, pending);
          [stream, pending] = [line.stream, ""];
        }
        const text = isOrdered && !timestamps ? withoutTime(line.text) : line.text;
        pending += labels ? (labels.addKnown(text) ?? (await labels.add(text))) : text;
        if (endsLines && !text.endsWith("\n")) pending += "\n";
      }
      await write(stream, pending);
    }
  } catch (error) {
    if (!session.interrupted.aborted) throw error;
  } finally {
    for (const output of Object.values(outputs)) output.end();
  }
}

/** A frame of a log. `text` has one character for each byte, since strings are cheaper to cut and join than buffers. */
interface Line {
  readonly stream: Frame["stream"];
  readonly text: string;
}

const writeBytesMax = 64 * 1024;
/** Maximum size of the lines that are sorted together. */
const orderedBytesMax = 64 * 1024 * 1024;

/**
 * Sorts lines by the timestamp at their start, keeping the order of equal ones. An error of the source is thrown after
 * the last line.
 */
export async function* inTimeOrder(
  source: AsyncIterable<readonly Line[]>,
  bytesMax: number = orderedBytesMax,
): AsyncGenerator<Line[], void, void> {
  let buffered: (Line & { readonly time: string })[] = [];
  let bytes = 0;
  let problem: unknown;
  const flush = (): Line[] => {
    const inOrder = buffered.sort((a, b) => byText(a.time, b.time));
    buffered = [];
    bytes = 0;
    return inOrder;
  };
  try {
    for await (const lines of source) {
      for (const { stream, text } of lines) {
        // Timestamps always have nine fractional digits, so they sort as strings.
        buffered.push({ stream, text, time: text.slice(0, text.indexOf(" ") + 1) });
        bytes += text.length;
      }
      if (bytes > bytesMax) yield flush();
    }
  } catch (error) {
    problem = error;
  }
  yield flush();
  if (problem !== undefined) throw problem;
}

async function* linesOf(body: Readable, raw: boolean): AsyncGenerator<Line[], void, void> {
  for await (const batch of frameBatches(body, raw))
    yield batch.map(({ stream, data }) => ({ stream, text: data.toString("latin1") }));
}

function withoutTime(text: string): string {
  return text.slice(text.indexOf(" ") + 1);
}
