import { retry } from "../../../../base/async/retry.ts";
import type { Clock } from "../../../../base/clock.ts";
import type { Failure } from "../../../../gen/skep/Failure.ts";
import type { LogMessage } from "../../../../gen/skep/LogMessage.ts";
import type { LogBroker } from "../../../../manager/logs/log-broker.ts";

const linesMax = 20;
const lineLengthMax = 500;
/** The size limit for all lines together. The oldest are dropped first. */
const bytesMax = 3_000;
const timeoutMs = 5_000;
const retryMs = 500;

type Lines = Pick<Failure, "logLines" | "logError">;

/**
 * Reads the tail of a task's log, including the output of a failed health check. Retries, because the node may not have
 * reconnected to a new leader yet. Never rejects.
 */
export async function readLastLines(
  taskId: string,
  { logs, clock }: { readonly logs: Pick<LogBroker, "subscribe">; readonly clock: Clock },
  stopping: AbortSignal,
): Promise<Lines> {
  const timeout = new AbortController();
  const timer = clock.setTimer(timeoutMs, () => timeout.abort());
  const signal = AbortSignal.any([stopping, timeout.signal]);
  try {
    const read = () => readOnce(taskId, logs, signal);
    const logLines = await retry(read, { clock, delayMs: retryMs, signal }).catch(() => undefined);
    if (logLines !== undefined && !signal.aborted) return { logLines, logError: "" };
    return { logLines: [], logError: "its node did not send the log" };
  } finally {
    timer.cancel();
    timeout.abort();
  }
}

async function readOnce(
  taskId: string,
  logs: Pick<LogBroker, "subscribe">,
  signal: AbortSignal,
): Promise<string[]> {
  let lines: string[] = [];
  const onMessages = async (messages: LogMessage[]): Promise<void> => {
    const taskMessages = messages.filter(({ context }) => context?.taskId === taskId);
    lines = lastLines([...lines, ...taskMessages.slice(-linesMax).map(({ data }) => lineOf(data))]);
  };
  const selector = { serviceIds: [], nodeIds: [], taskIds: [taskId] };
  const options = {
    streams: [],
    follow: false,
    tail: linesMax,
    since: null,
    until: null,
    withHealth: true,
  };
  await logs.subscribe({ selector, options }, onMessages, signal);
  return lines;
}

function lineOf(data: Buffer): string {
  // Decode at least one character beyond the limit, to detect a longer line. UTF-8 needs at most 4 bytes for each.
  const line = data.toString("utf8", 0, 4 * lineLengthMax + 4).replace(/\r?\n$/, "");
  return line.length > lineLengthMax ? `${line.slice(0, lineLengthMax - 1)}…` : line;
}

function lastLines(lines: readonly string[]): string[] {
  const tail = lines.slice(-linesMax);
  while (Buffer.byteLength(tail.join("")) > bytesMax) tail.shift();
  return tail;
}
