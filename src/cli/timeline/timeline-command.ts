import type { Command } from "commander";
import type { TimelineJson } from "../../api/wire/history.ts";
import { isNotFound } from "../../client/routes/api-error.ts";
import { serviceNameOf } from "../../project/names.ts";
import { timeExamples, timeRange } from "../input/times.ts";
import { jsonOption } from "../output/json-option.ts";
import { timelineText } from "../output/timeline.ts";
import { projectStack } from "../project/open-project.ts";
import { fullServiceNames } from "../project/short-names.ts";
import type { OpenSession } from "../session.ts";

interface TimelineOptions {
  readonly since?: string;
  readonly until?: string;
  readonly node?: string;
  readonly projectName?: string;
  readonly json?: boolean;
}

interface TimelineScope {
  readonly stack?: string | undefined;
  readonly service?: string | undefined;
}

const daySeconds = 86_400;

/** Adds `skep timeline`. */
export function addTimelineCommand(program: Command, open: OpenSession): void {
  program
    .command("timeline")
    .description("Show what happened, who did it, and which metrics were unusual")
    .argument(
      "[service|stack]",
      "only this service or stack, its nodes, and the usage of other services there",
    )
    .option("--since <time>", `the start, such as ${timeExamples} (default: a day before the end)`)
    .option("--until <time>", "the end (default: now)")
    .option(
      "-p, --project-name <stack>",
      "only this stack, its nodes, and the usage of other services there",
    )
    .option("--node <node>", "only this node, and what ran on it")
    .addOption(jsonOption())
    .action(async (word: string | undefined, options: TimelineOptions) => {
      const session = open();
      const range = timeRange(options, session.now());
      const until = Math.min(range.until ?? Infinity, session.now() / 1_000);
      const since = range.since ?? until - daySeconds;
      const query = { since, until: range.until, node: options.node };
      const timeline = await readFirstFound(await candidateScopes(open, word, options), (scope) =>
        session.client.swarm.timeline({ ...query, ...scope }),
      );
      session.print(options.json ? JSON.stringify(timeline) : timelineText(timeline, since, until));
    });
}

/**
 * The possible interpretations of the argument, in the order to try them. It may name a removed service or stack, which
 * only the timeline itself can resolve.
 */
async function candidateScopes(
  open: OpenSession,
  word: string | undefined,
  options: TimelineOptions,
): Promise<TimelineScope[]> {
  const [service] = word ? await fullServiceNames(open, [word], options) : [];
  if (options.projectName !== undefined) return [{ stack: await projectStack(options), service }];
  const isKnownShortName = service !== word;
  if (!word || isKnownShortName) return [{ service }];
  const project = await projectStack().catch(() => undefined);
  return [
    { service },
    ...(project ? [{ service: serviceNameOf(project, word) }] : []),
    { stack: word },
  ];
}

async function readFirstFound(
  candidates: readonly TimelineScope[],
  read: (scope: TimelineScope) => Promise<TimelineJson>,
): Promise<TimelineJson> {
  let firstNotFound: unknown;
  for (const scope of candidates) {
    try {
      return await read(scope);
    } catch (error) {
      if (!isNotFound(error)) throw firstNotFound ?? error;
      firstNotFound ??= error;
    }
  }
  throw firstNotFound;
}
