import { sleep } from "../../../base/clock.ts";
import type {
  ContainerData,
  ContainerLogEntry,
  ContainerStatsData,
} from "../../backend/containers.ts";
import { findContainer } from "../../find-container.ts";
import { parseDetachKeys } from "../../http/detach-keys.ts";
import { badRequest } from "../../http/http-error.ts";
import { queryFlag, queryInteger, queryStreams, queryTail, queryTimeMs } from "../../http/query.ts";
import { empty, type Reply, stream } from "../../http/reply.ts";
import { param, type RestContext, type RestRequest } from "../../http/request.ts";
import { frame, outputType, withErrorLine } from "../../streams.ts";
import { statsJson } from "../../translate/containers/stats.ts";
import { formatLines } from "../log-format.ts";
import { readLogSearch } from "../log-search.ts";
import { emitContainerEvent } from "./container-event.ts";
import { serveStdio } from "./serve-stdio.ts";

/** GET /containers/{id}/logs */
export async function logs(request: RestRequest, context: RestContext): Promise<Reply> {
  const { query, signal } = request;
  const container = await findContainer(context, param(request, "id"));
  const streams = queryStreams(query);
  const { options: search, headers } = await readLogSearch(query, context.backend.node);
  const entries = context.backend.node.containers.logs(container.id, {
    ...search,
    follow: queryFlag(query, "follow") && ["running", "paused"].includes(container.state),
    tail: queryTail(query),
    sinceMs: queryTimeMs(query, "since"),
    untilMs: queryTimeMs(query, "until"),
    ...streams,
    signal,
  });
  const timestamps = queryFlag(query, "timestamps");
  const chunks = withErrorLine<Uint8Array>(
    formatEntries(entries, timestamps, container.tty),
    (text) => frame("system-error", Buffer.from(`Error grabbing logs: ${text}\n`)),
    signal,
  );
  return { ...stream(outputType(request, container.tty), chunks), headers };
}

/** GET /containers/{id}/stats: one sample each second, or a single one with `?stream=0` */
export async function stats(request: RestRequest, context: RestContext): Promise<Reply> {
  const container = await findContainer(context, param(request, "id"));
  const isSingleSample = !queryFlag(request.query, "stream", true);
  const skipsBaseline = queryFlag(request.query, "one-shot");
  return stream(
    "application/json",
    sampleStats(context, container, isSingleSample, skipsBaseline, request),
  );
}

/** POST /containers/{id}/wait: sends the headers immediately, and the exit code later */
export async function wait(request: RestRequest, context: RestContext): Promise<Reply> {
  const container = await findContainer(context, param(request, "id"));
  const condition = request.query.get("condition") || "not-running";
  if (condition !== "not-running" && condition !== "next-exit" && condition !== "removed") {
    throw badRequest(`invalid condition: "${condition}"`);
  }
  const { signal } = request;
  // Waiting must start before the headers are sent, because the client then starts the container.
  const exit = context.backend.node.containers.wait(container.id, condition, signal);
  exit.catch(() => undefined); // Avoids an unhandled rejection if the body is never read.
  async function* body() {
    const { exitCode, error } = await exit;
    const result = { StatusCode: exitCode, ...(error === "" ? {} : { Error: { Message: error } }) };
    yield `${JSON.stringify(result)}\n`;
  }
  return stream("application/json", body());
}

/** POST /containers/{id}/attach */
export async function attach(request: RestRequest, context: RestContext): Promise<Reply> {
  const { containers } = context.backend.node;
  const container = await findContainer(context, param(request, "id"));
  const { query } = request;
  const streaming = queryFlag(query, "stream");
  if (!streaming && !queryFlag(query, "logs")) {
    throw badRequest("nothing to attach to: set stream or logs");
  }
  const detachKeys = parseDetachKeys(query.get("detachKeys") ?? "");
  return serveStdio({
    contentType: outputType(request, container.tty),
    tty: container.tty,
    stdin: queryFlag(query, "stdin") && container.openStdin,
    stdout: queryFlag(query, "stdout"),
    stderr: queryFlag(query, "stderr"),
    detachKeys: container.tty ? detachKeys : undefined,
    onDetach: (session) => {
      session.close();
      emitContainerEvent(context, container, "detach");
    },
    open: (stdin, signal) => {
      const logs = queryFlag(query, "logs");
      return containers.attach(container.id, { stdin, logs, follow: streaming, signal });
    },
  });
}

/** POST /containers/{id}/resize */
export async function resize(request: RestRequest, context: RestContext): Promise<Reply> {
  const { containers } = context.backend.node;
  const container = await findContainer(context, param(request, "id"));
  const { height, width } = terminalSize(request);
  await containers.resize(container.id, height, width);
  return empty(200);
}

/** Parses the terminal size from `h` and `w` of the query. Throws status 400 for invalid sizes. */
export function terminalSize(request: RestRequest): { height: number; width: number } {
  const height = queryInteger(request.query, "h", 0);
  const width = queryInteger(request.query, "w", 0);
  if (height < 0 || width < 0 || height > 65535 || width > 65535) {
    throw badRequest(`invalid terminal size ${width}x${height}`);
  }
  return { height, width };
}

async function* formatEntries(
  batches: AsyncIterable<readonly ContainerLogEntry[]>,
  timestamps: boolean,
  raw: boolean,
): AsyncGenerator<Uint8Array, void, void> {
  for await (const lines of batches) yield formatLines(lines, { timestamps, raw });
}

async function* sampleStats(
  { backend, clock }: RestContext,
  container: ContainerData,
  isSingleSample: boolean,
  skipsBaseline: boolean,
  { signal, apiVersion }: RestRequest,
): AsyncGenerator<string, void, void> {
  let previous: ContainerStatsData | undefined;
  if (isSingleSample && !skipsBaseline) {
    // Clients calculate the CPU percentage from two samples.
    previous = await backend.node.containers.stats(container.id);
    await sleep(clock, 1000, signal);
  }
  while (!signal.aborted) {
    const sample = await backend.node.containers.stats(container.id);
    const json = {
      ...statsJson(container, sample, previous),
      ...(apiVersion >= 52 && { os_type: "linux" }),
    };
    yield `${JSON.stringify(json)}\n`;
    if (isSingleSample) return;
    previous = sample;
    await sleep(clock, 1000, signal);
  }
}
