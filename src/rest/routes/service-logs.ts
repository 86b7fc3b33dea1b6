import { isUtf8 } from "node:buffer";
import type { LogLineJson } from "../../api/wire/log-line.ts";
import type { LogMessage } from "../../gen/skep/LogMessage.ts";
import type { Backend, ServiceLogsRequest } from "../backend.ts";
import { queryFlag, queryStreams, queryTail, queryTimeMs } from "../http/query.ts";
import { type Reply, stream } from "../http/reply.ts";
import type { RestContext, RestRequest } from "../http/request.ts";
import {
  frame,
  jsonLine,
  logDetails,
  logTimestamp,
  outputType,
  withErrorLine,
} from "../streams.ts";
import { readLogSearch } from "./log-search.ts";

export interface LogSubject
  extends Pick<
    ServiceLogsRequest,
    "serviceIds" | "taskIds" | "accessLogOf" | "stack" | "withKept"
  > {
  /** The tasks have terminals, so their output is not framed. */
  readonly tty: boolean;
}

/**
 * Serves the logs of a service, task, stack or run. The parameters `kept` (include removed tasks) and `json` are not
 * part of Docker's API.
 */
export async function serviceLogsReply(
  request: RestRequest,
  { backend }: RestContext,
  { tty, ...subject }: LogSubject,
  read: Backend["node"]["serviceLogs"] = (...args) => backend.node.serviceLogs(...args),
): Promise<Reply> {
  const { query, signal } = request;
  const streams = queryStreams(query);
  const { options: search, headers } = await readLogSearch(query, backend.node);
  const { stack } = subject;
  const withKept =
    subject.withKept ?? (!subject.accessLogOf && (stack !== undefined || queryFlag(query, "kept")));
  const options: LineOptions = {
    names: withKept,
    details: queryFlag(query, "details"),
    timestamps: queryFlag(query, "timestamps"),
    raw: tty,
  };
  const messages = read(
    {
      ...subject,
      ...(withKept && { withKept }),
      ...search,
      ...streams,
      follow: queryFlag(query, "follow"),
      tail: queryTail(query),
      sinceMs: queryTimeMs(query, "since"),
      untilMs: queryTimeMs(query, "until"),
    },
    signal,
  );
  if (stack !== undefined || queryFlag(query, "json")) {
    const lines = withErrorLine(jsonLines(messages), (error) => jsonLine({ error }), signal);
    return { ...stream("application/x-ndjson", lines), headers };
  }
  const chunks = withErrorLine<Uint8Array>(
    formatAll(messages, options),
    (text) => frame("system-error", Buffer.from(`Error grabbing logs: ${text}\n`)),
    signal,
  );
  return { ...stream(outputType(request, tty), chunks), headers };
}

async function* jsonLines(messages: AsyncIterable<LogMessage>) {
  for await (const { context, timestamp, stream: name, data, warning, isContext } of messages) {
    if (warning) {
      yield jsonLine({ warning });
      continue;
    }
    const { taskName = "", taskId = "", nodeId = "" } = context ?? {};
    const bytes = Buffer.from(withoutLineBreak(data));
    // A task's name is SERVICE.SLOT.ID, with the node's ID in place of the slot for a global service.
    const parts = taskName.split(".");
    yield jsonLine({
      Time: logTimestamp(timestamp?.seconds ?? 0, timestamp?.nanos ?? 0),
      Service: parts[0] ?? "",
      Task: parts.slice(0, 2).join("."),
      TaskID: taskId,
      NodeID: nodeId,
      Stream: name === "STDERR" ? "stderr" : "stdout",
      Text: bytes.toString(),
      ...(isContext && { IsContext: true }),
      ...(!isUtf8(bytes) && { Bytes: bytes.toString("base64") }),
    } satisfies LogLineJson);
  }
}

function withoutLineBreak(line: Uint8Array): Uint8Array {
  const [carriageReturn, lineFeed] = [0x0d, 0x0a];
  if (line.at(-1) !== lineFeed) return line;
  return line.subarray(0, line.at(-2) === carriageReturn ? -2 : -1);
}

interface LineOptions {
  /** Whether the details include the task's name, which a client cannot look up once the task is gone. */
  readonly names: boolean;
  readonly details: boolean;
  readonly timestamps: boolean;
  readonly raw: boolean;
}

async function* formatAll(messages: AsyncIterable<LogMessage>, options: LineOptions) {
  for await (const message of messages) yield formatLogMessage(message, options);
}

/** Formats a log line: timestamp, attributes and text. It is framed unless `raw` is set. */
function formatLogMessage(message: LogMessage, options: LineOptions): Uint8Array {
  const { context, timestamp, warning } = message;
  if (warning) {
    const text = Buffer.from(`WARNING: ${warning}\n`);
    return options.raw ? text : frame("stderr", text);
  }
  const details = logDetails({
    "com.docker.swarm.node.id": context?.nodeId ?? "",
    "com.docker.swarm.service.id": context?.serviceId ?? "",
    "com.docker.swarm.task.id": context?.taskId ?? "",
    ...(options.names && { "com.docker.swarm.task.name": context?.taskName ?? "" }),
  });
  const time = options.timestamps
    ? `${logTimestamp(timestamp?.seconds ?? 0, timestamp?.nanos ?? 0)} `
    : "";
  const prefix = options.details ? `${time}${details} ` : time;
  const line = Buffer.concat([Buffer.from(prefix), message.data]);
  return options.raw ? line : frame(message.stream === "STDERR" ? "stderr" : "stdout", line);
}
