import type { Command } from "commander";
import { topLimits } from "../../api/syntax/routes/top-limits.ts";
import { invalid } from "../../project/values/values.ts";
import { timeExamples, timeRange } from "../input/times.ts";
import { routeTopText } from "../output/route-top.ts";
import { type ProjectFlags, withProjectFlags } from "../project/open-project.ts";
import { fullServiceNames } from "../project/short-names.ts";
import type { OpenSession } from "../session.ts";

interface RouteTopFlags extends ProjectFlags {
  readonly since?: string;
  readonly until?: string;
  readonly limit: string;
  readonly format: string;
}

/** Adds `skep route top`. */
export function addRouteTop(route: Command, open: OpenSession): void {
  const { seconds, limit } = topLimits;
  const command = route
    .command("top")
    .description("Show a route's busiest clients, and its slowest and failing paths, on all nodes")
    .argument("<route|service>", "a host, a host and a path, or a service")
    .option(
      "--since <time>",
      `a time in the last week, such as ${timeExamples} (default: ${seconds.usual / 60} minutes before the end)`,
    )
    .option("--until <time>", "the end of the range (default: now)")
    .option("-n, --limit <count>", `the rows of each list, up to ${limit.max}`, `${limit.usual}`)
    .option("--format <format>", "table or json", "table")
    .action((name: string, flags: RouteTopFlags) => show(open, name, flags));
  withProjectFlags(command, { hasEnvFile: true, hasFileLetter: false });
}

async function show(open: OpenSession, target: string, flags: RouteTopFlags): Promise<void> {
  const session = open();
  const query = queryOf(flags, session.now());
  const isHostOrPath = /[./]/.test(target);
  const [name = target] = isHostOrPath ? [target] : await fullServiceNames(open, [target], flags);
  const top = await session.client.routes.top({ name, ...query });
  if (query.until !== undefined && top.EndSeconds === undefined)
    throw new Error("this daemon is too old for --until; leave it out, or upgrade the managers");
  session.print(flags.format === "json" ? JSON.stringify(top) : routeTopText(top, session.now()));
  for (const warning of top.Warnings) session.warn(warning);
}

function queryOf(flags: RouteTopFlags, nowMs: number) {
  const { limit, format } = flags;
  if (format !== "table" && format !== "json") throw invalid("--format", format, "table or json");
  if (!/^[1-9]\d*$/.test(limit) || Number(limit) > topLimits.limit.max)
    throw invalid("--limit", limit, `a number from 1 to ${topLimits.limit.max}`);
  const range = timeRange(flags, nowMs);
  const since = range.since ?? (range.until ?? nowMs / 1_000) - topLimits.seconds.usual;
  const seconds = Math.round(nowMs / 1_000 - since);
  if (seconds >= 1 && seconds <= topLimits.seconds.max)
    return { seconds, until: range.until, limit: Number(limit) };
  const [flag, text = ""] = flags.since ? ["--since", flags.since] : ["--until", flags.until];
  throw invalid(flag, text, "a time in the last week, because nodes keep no older requests");
}
