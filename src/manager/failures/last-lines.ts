import { withDeadline } from "../../base/async/deadline.ts";
import type { Clock } from "../../base/clock.ts";
import type { Failure } from "../../gen/skep/Failure.ts";
import type { LogMessage } from "../../gen/skep/LogMessage.ts";
import type { LogBroker } from "../logs/log-broker.ts";

const linesMax = 20;
const lineLengthMax = 500;
/** Earlier lines are left out to stay below this. */
const bytesMax = 3_000;
const timeoutMs = 5_000;

/** Reads the end of a task's log from its node. Never rejects. */
export async function readLastLines(
  taskId: string,
  broker: Pick<LogBroker, "subscribe">,
  clock: Clock,
): Promise<Pick<Failure, "logLines" | "logError">> {
  let logLines: string[] = [];
  const take = async (messages: LogMessage[]): Promise<void> => {
    const own = messages.filter(({ context }) => context?.taskId === taskId);
    logLines = lastLines([...logLines, ...own.slice(-linesMax).map(({ data }) => lineOf(data))]);
  };
  const request = {
    selector: { serviceIds: [], nodeIds: [], taskIds: [taskId] },
    options: { streams: [], follow: false, tail: linesMax, since: null, until: null },
  };
  const reading = new AbortController();
  try {
    const read = broker.subscribe(request, take, reading.signal);
    await withDeadline(clock, timeoutMs, "reading a log", read);
    return { logLines, logError: "" };
  } catch {
    return { logLines, logError: "its node did not send the log" };
  } finally {
    reading.abort();
  }
}

function lineOf(data: Buffer): string {
  // UTF-8 needs at most 4 bytes for a character.
  const line = data.toString("utf8", 0, 4 * lineLengthMax + 4).replace(/\r?\n$/, "");
  return line.length > lineLengthMax ? `${line.slice(0, lineLengthMax - 1)}…` : line;
}

function lastLines(lines: readonly string[]): string[] {
  const kept = lines.slice(-linesMax);
  while (Buffer.byteLength(kept.join("")) > bytesMax) kept.shift();
  return kept;
}
