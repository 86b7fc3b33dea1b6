import { firstVersion } from "../../api/syntax/older-versions/first-versions.ts";
import type { LogLineJson, LogRecordJson } from "../../api/wire/log-line.ts";
import { ClusterError } from "../../base/errors.ts";
import { explainOldDaemon } from "../../client/connection/older-versions/old-daemon.ts";
import type { LogQuery, Ref } from "../../client/routes/api.ts";
import type { Options } from "../../client/routes/caller.ts";
import { type ChoiceFlags, logChoice, requireSearched } from "../output/log-choice.ts";
import { patiently } from "../patiently.ts";
import { pause } from "../pause.ts";
import { problemText, type Session } from "../session.ts";
import { jsonLines } from "./json-lines.ts";
import { SeenLines } from "./seen-lines.ts";
import { sortedByTime } from "./sort-lines.ts";

const retryMs = 1_000;

/** A route with logs, and the parameters that choose among them. */
export interface LogRoute extends Ref<"services" | "tasks" | "stacks"> {
  readonly query?: Options<LogQuery>;
}

/**
 * The existing lines in the order of time, and with `follow` the new ones as they come, also from a new leader.
 * Without `follow`, it throws after the last line if a node's lines are missing.
 */
export async function* mergedLines(
  session: Session,
  route: LogRoute,
  flags: ChoiceFlags,
): AsyncGenerator<LogLineJson> {
  const { tail, since = 0, until, grep } = logChoice(flags, session.now());
  const isOver = () => session.interrupted.aborted || session.now() / 1000 > (until ?? Infinity);
  const seen = new SeenLines(tail !== "all");
  let problem: unknown;
  const onProblem = (error: unknown): void => {
    if (!session.interrupted.aborted) problem = error;
  };
  let warned = "";
  const warn = (text: string): void => {
    if (text !== warned) session.warn(text);
    warned = text;
  };
  // Following needs the last line of each log, to know where the new ones begin.
  const past = await request(session, route, {
    tail: Number(tail) === 0 ? 1 : tail,
    since,
    until,
    grep,
  });
  for await (const line of sortedByTime(untilProblem(past, onProblem, warn))) {
    if (session.interrupted.aborted) return;
    seen.add(line);
    if (Number(tail) !== 0) yield line;
  }
  while (flags.follow && !isOver()) {
    if (problem !== undefined) warn(problemText(problem));
    problem = undefined;
    const { sinceSeconds, isNew } = seen.resume();
    const query = { follow: 1, since: Math.max(since, sinceSeconds), until, grep };
    const lines = await patiently(session, () => request(session, route, query));
    for await (const line of untilProblem(lines, onProblem, warn)) {
      if (!isNew(line)) continue;
      seen.add(line);
      yield line;
    }
    if (!isOver() && !(await pause(session.interrupted, retryMs))) return;
  }
  if (problem !== undefined && !session.interrupted.aborted) throw problem;
}

type Lines = AsyncIterable<LogRecordJson>;

async function request(
  { client, interrupted }: Session,
  route: LogRoute,
  { since, until, ...range }: Options<LogQuery>,
): Promise<Lines> {
  const period = { since: since || undefined, until: until || undefined };
  const query = { ...route.query, ...range, ...period, stdout: 1, stderr: 1, json: 1, kept: 1 };
  const body = await client[route.kind]
    .logs(route.id, { ...query, signal: AbortSignal.any([interrupted]) })
    .catch(explainOldDaemon("skep stack logs"));
  requireSearched(query.grep, body);
  if (body.headers["content-type"]?.includes("json")) return jsonLines(body);
  body.destroy();
  throw new ClusterError(
    "UNIMPLEMENTED",
    `logs as JSON need Skep ${firstVersion("json-logs")} or later on this manager`,
  );
}

async function* untilProblem(
  lines: Lines,
  onProblem: (error: unknown) => void,
  warn: (text: string) => void,
): AsyncGenerator<LogLineJson> {
  try {
    for await (const line of lines) {
      if ("error" in line) throw new Error(line.error.replace(/^warning: /, ""));
      if ("warning" in line) warn(line.warning);
      else yield line;
    }
  } catch (error) {
    onProblem(error);
  }
}
