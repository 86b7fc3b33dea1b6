import type { Command } from "commander";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { ChangeGuardFlags } from "../../operations/guard/choose-action.ts";
import { guardedWrite } from "../../operations/guard/guarded-writes.ts";
import { warnIfUnknown } from "../../operations/stacks/object-names.ts";
import { invalid } from "../../project/values/values.ts";
import { withChangeGuardFlags } from "../input/guard-flags.ts";
import { type LineFlags, withLogFlags } from "../logs/print-lines.ts";
import { addInspect } from "../output/inspect.ts";
import { parseLogFilter } from "../output/log-filter.ts";
import { type ProjectFlags, projectStack } from "../project/open-project.ts";
import { acceptShortNames, choosesProject } from "../project/short-names.ts";
import {
  collect,
  forEachName,
  type ListingFlags,
  type OpenSession,
  printList,
  type Session,
  type WaitFlags,
} from "../session.ts";
import { formatHelp } from "../text/list.ts";
import { awaitRun, showRunLogs } from "./follow-run.ts";
import { cancelText, nextRunLines, runColumns, runRow } from "./run-texts.ts";

/** Adds `skep job …` */
export function addJobCommands(program: Command, open: OpenSession): void {
  const job = program
    .command("job")
    .description("List, follow and cancel the runs of jobs and one-off commands");
  job
    .command("ls")
    .alias("list")
    .description("List runs, newest first, and when scheduled jobs run next")
    .argument("[service]")
    .option("--filter <filter>", "filter by state, such as state=failed", collect)
    .option("--format <format>", formatHelp)
    .option("--no-trunc", "do not shorten commands and notes")
    .option("-q, --quiet", "print only the names")
    .action((service: string | undefined, flags: ListingFlags) => list(open(), service, flags));
  addInspect(job, open, {
    description: "Show details of runs",
    argument: "<run...>",
    get: ({ client }, name) => client.jobRuns.inspect(name),
  });
  withLogFlags(job.command("logs"))
    .description("Show the logs of a run; with --follow, up to its end, and exit with its code")
    .argument("<run>")
    .option("-t, --timestamps", "show timestamps")
    .option("--raw", "show only the output, without the names of the tasks")
    .action(async (name: string, flags: LineFlags) => {
      const session = open();
      parseLogFilter(flags, session.now()); // Validates the flags before the first request.
      process.exitCode = await showRunLogs(session, name, flags);
    });
  job
    .command("cancel")
    .description("Stop runs, with their stop signal and grace period")
    .argument("<run...>")
    .action((names: string[]) => {
      const session = open();
      return forEachName(session, names, (name) => cancel(session, name));
    });
  withChangeGuardFlags(job.command("run"))
    .description("Run a job now, follow its logs, and exit with its code")
    .argument("<service>")
    .option("-d, --detach", "print the run's name, and do not wait")
    .action(async (service: string, flags: WaitFlags & ChangeGuardFlags) => {
      process.exitCode = await trigger(open(), service, flags);
    });
  acceptShortNames(job.commands, "service", open);
}

async function list(
  session: Session,
  service: string | undefined,
  flags: ListingFlags & ProjectFlags,
): Promise<void> {
  const { jobRuns, services } = session.client;
  const states = flags.filter?.map((text) => {
    if (!text.startsWith("state=")) throw invalid("--filter", text, "key=value with the key state");
    return text.slice("state=".length);
  });
  const stack = choosesProject(flags) ? await projectStack(flags) : undefined;
  const isChosen = (owner: string | undefined) => stack === undefined || owner === stack;
  const runs = (await jobRuns.list({ service })).filter(
    ({ Stack, State }) => isChosen(Stack) && (states?.includes(State) ?? true),
  );
  if (stack !== undefined && runs.length === 0) await warnIfUnknown(session, "stack", stack);
  const rows = runs.map((run) => runRow(run, session.now(), flags.trunc !== false));
  printList(session, runColumns, rows, flags);
  if (flags.quiet || flags.format !== undefined) return;
  const all = service ? [await services.inspect(service)] : await services.list();
  const shown = all.filter(({ Spec }) => isChosen(Spec.Labels[stackLabel]));
  for (const line of nextRunLines(shown)) session.print(line);
}

async function cancel(session: Session, name: string): Promise<string> {
  const { jobRuns, nodes } = session.client;
  const before = await jobRuns.inspect(name);
  if (before.State === "cancelled") return `Run ${name} had been cancelled already`;
  await jobRuns.cancel(name);
  const run = await awaitRun(session, name, ({ EndedAt }) => EndedAt !== undefined);
  for (const { ID, Status, Description } of run.State === "cancelled" ? await nodes.list() : []) {
    if (Status.State === "down" && run.Tasks.some(({ NodeID }) => NodeID === ID))
      session.warn(`node ${Description.Hostname} is down, so it stops its task when it returns`);
  }
  return cancelText(run);
}

async function trigger(
  session: Session,
  service: string,
  flags: WaitFlags & ChangeGuardFlags,
): Promise<number> {
  const { Name } = await guardedWrite(session, flags, (extras) =>
    session.client.services.trigger(service, extras),
  );
  session.print(Name);
  return flags.detach ? 0 : await showRunLogs(session, Name, { follow: true, tail: "all" });
}
