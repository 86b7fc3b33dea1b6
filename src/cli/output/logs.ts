import { once } from "node:events";
import { byText } from "../../base/lists.ts";
import { type Frame, frames } from "../../client/connection/frames.ts";
import { requireGrepSupport } from "../../client/connection/require-grep.ts";
import type { Ref } from "../../client/routes/api.ts";
import { splitPair } from "../../project/values/values.ts";
import type { Session } from "../session.ts";
import { LogOutput } from "../text/log-output.ts";
import { type LogFilterFlags, parseLogFilter, showRange } from "./log-filter.ts";

export interface LogFlags extends LogFilterFlags {
  readonly timestamps?: boolean;
  /** Whether to show the attributes that the logging driver adds. */
  readonly details?: boolean;
  /** Makes the prefix of a line from its attributes. Absent for the log of a single container. */
  readonly prefix?: (details: ReadonlyMap<string, string>) => Promise<string>;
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
  try {
    const read = frames(body, flags.tty === true);
    for await (const frame of isOrdered ? inTimeOrder(read) : read) {
      const data = isOrdered && !timestamps ? withoutTime(frame.data) : frame.data;
      const line = prefix ? await addTaskPrefix(data, { timestamps, details }, prefix) : data;
      // A task's last line may lack a newline. With --grep, add one so that the next match is not appended to it.
      const needsNewline = query.grep !== undefined && !flags.tty && line.at(-1) !== 0x0a;
      const bytes = needsNewline ? Buffer.concat([line, Buffer.of(0x0a)]) : line;
      if (!outputs[frame.stream].write(bytes)) await once(process[frame.stream], "drain");
    }
  } catch (error) {
    if (!session.interrupted.aborted) throw error;
  } finally {
    for (const output of Object.values(outputs)) output.end();
  }
}

/** Maximum size of the lines that are sorted together. */
const orderedBytesMax = 64 * 1024 * 1024;

/**
 * Sorts frames by the timestamp at their start, keeping the order of equal ones. An error of the source is thrown after
 * the last frame.
 */
export async function* inTimeOrder(
  source: AsyncIterable<Frame>,
  bytesMax: number = orderedBytesMax,
): AsyncGenerator<Frame, void, void> {
  let buffered: (readonly [time: string, frame: Frame])[] = [];
  let bytes = 0;
  let problem: unknown;
  const flush = (): Frame[] => {
    const inOrder = buffered.sort(([a], [b]) => byText(a, b));
    buffered = [];
    bytes = 0;
    return inOrder.map(([, frame]) => frame);
  };
  try {
    for await (const frame of source) {
      buffered.push([timeOf(frame.data), frame]);
      bytes += frame.data.length;
      if (bytes > bytesMax) yield* flush();
    }
  } catch (error) {
    problem = error;
  }
  yield* flush();
  if (problem !== undefined) throw problem;
}

// Timestamps always have nine fractional digits, so they sort as strings.
function timeOf(data: Buffer): string {
  const end = data.indexOf(" ");
  return end < 0 ? "" : data.toString("latin1", 0, end);
}

function withoutTime(data: Buffer): Buffer {
  return data.subarray(data.indexOf(" ") + 1);
}

/**
 * Replaces the swarm's attributes in a line ("[time] key=value,… text") by the label that `prefix` returns. `details`
 * keeps the others.
 */
export async function addTaskPrefix(
  line: Buffer,
  { timestamps, details: showDetails }: { readonly timestamps: boolean; readonly details: boolean },
  prefix: (details: ReadonlyMap<string, string>) => Promise<string>,
): Promise<Buffer> {
  const match = /^(\S+ )?(\S*com\.docker\.swarm\.task\.id=\S*) /.exec(line.toString("latin1"));
  if (match === null) return line;
  const [head, time = "", pairs = ""] = match;
  // If the layout is not the requested one, the match came from the line's own text.
  const hasTimestamp = time !== "";
  if (hasTimestamp !== timestamps) return line;
  const details = new Map(pairs.split(",").map(splitPair));
  const others = pairs.split(",").filter((pair) => !pair.startsWith("com.docker.swarm."));
  const extra = showDetails && others.length > 0 ? `${others.join(",")} ` : "";
  const label = Buffer.from(`${time}${await prefix(details)}    | ${extra}`);
  return Buffer.concat([label, line.subarray(head.length)]);
}
