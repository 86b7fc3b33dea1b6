import type { Command } from "commander";
import { explainOldDaemon } from "../../client/connection/old-daemon.ts";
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

const daySeconds = 86_400;

/** Adds `skep timeline`. */
export function addTimelineCommand(program: Command, open: OpenSession): void {
  program
    .command("timeline")
    .description("Show what happened, who did it, and which figures were unusual")
    .argument("[service]", "only this service, its nodes, and what its neighbours took")
    .option("--since <time>", `the start, such as ${timeExamples} (default: a day before the end)`)
    .option("--until <time>", "the end (default: now)")
    .option(
      "-p, --project-name <stack>",
      "only this stack, its nodes, and what its neighbours took",
    )
    .option("--node <node>", "only this node, and what ran on it")
    .addOption(jsonOption())
    .action(async (word: string | undefined, options: TimelineOptions) => {
      const session = open();
      const typed = timeRange(options, session.now());
      const until = Math.min(typed.until ?? Infinity, session.now() / 1_000);
      const since = typed.since ?? until - daySeconds;
      const stack = options.projectName === undefined ? undefined : await projectStack(options);
      const [service] = word ? await fullServiceNames(open, [word], options) : [];
      const timeline = await session.client.swarm
        .timeline({ since, until: typed.until, stack, service, node: options.node })
        .catch(explainOldDaemon("skep timeline"));
      session.print(options.json ? JSON.stringify(timeline) : timelineText(timeline, since, until));
    });
}
