import type { Command } from "commander";
import type { TimelineJson } from "../../api/wire/history.ts";
import { explainOldDaemon } from "../../client/connection/older-versions/old-daemon.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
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

interface Names {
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
      "[service]",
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
      const typed = timeRange(options, session.now());
      const until = Math.min(typed.until ?? Infinity, session.now() / 1_000);
      const since = typed.since ?? until - daySeconds;
      const query = { since, until: typed.until, node: options.node };
      const timeline = await readFirstKnown(await meaningsOf(open, word, options), (names) =>
        session.client.swarm
          .timeline({ ...query, ...names })
          .catch(explainOldDaemon("skep timeline")),
      );
      session.print(options.json ? JSON.stringify(timeline) : timelineText(timeline, since, until));
    });
}

/** Only the record knows whether a word is the short name of a removed service, or the name of a removed stack. */
async function meaningsOf(
  open: OpenSession,
  word: string | undefined,
  options: TimelineOptions,
): Promise<Names[]> {
  const [service] = word ? await fullServiceNames(open, [word], options) : [];
  if (options.projectName !== undefined) return [{ stack: await projectStack(options), service }];
  if (!word || service !== word) return [{ service }];
  const project = await projectStack().catch(() => undefined);
  return [
    { service },
    ...(project ? [{ service: serviceNameOf(project, word) }] : []),
    { stack: word },
  ];
}

async function readFirstKnown(
  meanings: readonly Names[],
  read: (names: Names) => Promise<TimelineJson>,
): Promise<TimelineJson> {
  let unknown: unknown;
  for (const names of meanings) {
    try {
      return await read(names);
    } catch (error) {
      if (!hasStatus(error, 404)) throw unknown ?? error;
      unknown ??= error;
    }
  }
  throw unknown;
}
