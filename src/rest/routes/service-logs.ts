import type { LogContext } from "../../gen/skep/LogContext.ts";
import type { Backend, ServiceLogsRequest, TaskLogLines } from "../backend.ts";
import { queryFlag, queryStreams, queryTail, queryTimeMs } from "../http/query.ts";
import { type Reply, stream } from "../http/reply.ts";
import type { RestContext, RestRequest } from "../http/request.ts";
import { frame, jsonLine, logDetails, outputType, withErrorLine } from "../streams.ts";
import { formatJsonLines, formatLines } from "./log-format.ts";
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

async function* jsonLines(batches: AsyncIterable<TaskLogLines>) {
  for await (const batch of batches)
    yield "warning" in batch ? jsonLine(batch) : formatJsonLines(batch.lines, batch.context);
}

interface LineOptions {
  /** Whether the details include the task's name, which a client cannot look up once the task is gone. */
  readonly names: boolean;
  readonly details: boolean;
  readonly timestamps: boolean;
  readonly raw: boolean;
}

async function* formatAll(batches: AsyncIterable<TaskLogLines>, options: LineOptions) {
  const { timestamps, raw } = options;
  for await (const batch of batches) {
    if ("warning" in batch) {
      const text = Buffer.from(`WARNING: ${batch.warning}\n`);
      yield raw ? text : frame("stderr", text);
      continue;
    }
    const details = options.details ? detailsOf(batch.context, options.names) : undefined;
    yield formatLines(batch.lines, { timestamps, details, raw });
  }
}

function detailsOf(context: LogContext | null, withName: boolean): string {
  return logDetails({
    "com.docker.swarm.node.id": context?.nodeId ?? "",
    "com.docker.swarm.service.id": context?.serviceId ?? "",
    "com.docker.swarm.task.id": context?.taskId ?? "",
    ...(withName && { "com.docker.swarm.task.name": context?.taskName ?? "" }),
  });
}
