import type { LogLineJson, LogRecordJson } from "../../api/wire/log-line.ts";
import { ClusterError } from "../../base/errors.ts";
import { requireGrepSupport } from "../../client/connection/require-grep.ts";
import { needsSkepd } from "../../client/connection/response-error.ts";
import type { LogQuery, Ref } from "../../client/routes/api.ts";
import type { Options } from "../../client/routes/caller.ts";
import { SeenLines } from "../../client/text/seen-lines.ts";
import { pause } from "../../operations/pause.ts";
import { withRetry } from "../../operations/retry-request.ts";
import { type LogFilterFlags, parseLogFilter } from "../output/log-filter.ts";
import { formatUserError, type Session } from "../session.ts";
import { jsonLines } from "./json-lines.ts";
import { sortedByTime } from "./sort-lines.ts";

const retryMs = 1_000;

/** The object whose logs to read, with query parameters to filter them. */
export interface LogTarget extends Ref<"services" | "tasks" | "stacks" | "jobRuns"> {
  readonly query?: Options<LogQuery>;
  /** Whether the log is complete. Following then ends after one more request. */
  readonly hasEnded?: () => Promise<boolean>;
}

/**
 * Yields batches of the existing lines in time order. With `follow`, then streams new lines and reconnects after a
 * leader change. Without `follow`, throws after the last line if a node's logs are missing.
 */
export async function* mergedLines(
  session: Session,
  target: LogTarget,
  flags: LogFilterFlags,
): AsyncGenerator<LogLineJson[]> {
  const { tail, since = 0, until, ...search } = parseLogFilter(flags, session.now());
  const isOver = () => session.interrupted.aborted || session.now() / 1000 > (until ?? Infinity);
  const seen = new SeenLines(tail !== "all");
  let problem: unknown;
  const onProblem = (error: unknown): void => {
    if (!session.interrupted.aborted) problem = error;
  };
  let lastWarning = "";
  const warn = (text: string): void => {
    if (text !== lastWarning) session.warn(text);
    lastWarning = text;
  };
  // Even with --tail 0, fetch each log's last line, to know where the new lines begin.
  const past = await request(session, target, {
    tail: Number(tail) === 0 ? 1 : tail,
    since,
    until,
    ...search,
  });
  for await (const lines of sortedByTime(linesUntilError(past, onProblem, warn))) {
    if (session.interrupted.aborted) return;
    if (flags.follow) for (const line of lines) seen.add(line);
    if (Number(tail) !== 0) yield lines;
  }
  while (flags.follow && !isOver()) {
    if (problem !== undefined) warn(formatUserError(problem));
    problem = undefined;
    const isLast = await target.hasEnded?.();
    const { sinceSeconds, isNew } = seen.resume();
    const query = { follow: 1, since: Math.max(since, sinceSeconds), until, ...search };
    const records = await withRetry(session, () => request(session, target, query));
    for await (const lines of linesUntilError(records, onProblem, warn)) {
      const fresh: LogLineJson[] = [];
      for (const line of lines) {
        if (!isNew(line)) continue;
        seen.add(line);
        fresh.push(line);
      }
      yield fresh;
    }
    if (isLast) return problem === undefined ? undefined : warn(formatUserError(problem));
    const isExpectedEnd = target.hasEnded !== undefined && problem === undefined;
    if (!isOver() && !(await pause(session.interrupted, isExpectedEnd ? 0 : retryMs))) return;
  }
  if (problem !== undefined && !session.interrupted.aborted) throw problem;
}

type Lines = AsyncIterable<LogRecordJson[]>;

async function request(
  { client, interrupted }: Session,
  target: LogTarget,
  { since, until, ...range }: Options<LogQuery>,
): Promise<Lines> {
  const period = { since: since || undefined, until: until || undefined };
  // `kept` includes the logs of removed tasks.
  const query = { ...target.query, ...range, ...period, stdout: 1, stderr: 1, json: 1, kept: 1 };
  const body = await client[target.kind].logs(target.id, {
    ...query,
    signal: AbortSignal.any([interrupted]),
  });
  requireGrepSupport(query, body);
  if (body.headers["content-type"]?.includes("json")) return jsonLines(body);
  body.destroy();
  // dockerd ignores the parameter `json`.
  throw new ClusterError("UNIMPLEMENTED", needsSkepd);
}

async function* linesUntilError(
  batches: Lines,
  onProblem: (error: unknown) => void,
  warn: (text: string) => void,
): AsyncGenerator<LogLineJson[]> {
  try {
    for await (const records of batches) {
      yield records.filter((record) => "Time" in record);
      for (const record of records) {
        if ("error" in record) throw new Error(record.error.replace(/^warning: /, ""));
        if ("warning" in record) warn(record.warning);
      }
    }
  } catch (error) {
    onProblem(error);
  }
}
