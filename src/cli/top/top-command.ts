import type { Command } from "commander";
import { invalidArgument } from "../../base/errors.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { warnIfUnknown } from "../../operations/stacks/object-names.ts";
import { listServicesWithStatus } from "../../operations/stacks/stack-state.ts";
import { invalid, parseChoice, splitPair } from "../../project/values/values.ts";
import { timeExamples } from "../input/times.ts";
import { suggestNames } from "../project/name-suggestions.ts";
import { type ProjectFlags, projectStack, withProjectFlags } from "../project/open-project.ts";
import { choosesProject, fullServiceNames } from "../project/short-names.ts";
import { collect, type OpenSession, printList } from "../session.ts";
import { checkFormat, formatHelp } from "../text/list.ts";
import { fetchMetrics } from "./fetch-metrics.ts";
import { fetchHistoricalMetrics, historicalColumns, parseAtFlag } from "./history.ts";
import { showLive } from "./live.ts";
import { type Selection, sortKeys, type View, views } from "./selection.ts";
import { columnsOf, omittedNote, rowsOf, showsTraffic } from "./table.ts";

interface TopOptions extends ProjectFlags {
  readonly at?: string;
  readonly sort: string;
  readonly filter?: readonly string[];
  readonly format?: string;
  readonly stream: boolean;
}

const expectedArgument =
  "services, nodes, tasks or the name of a service; docker top shows the processes of a container";

/** Adds `skep top`. */
export function addTopCommand(program: Command, open: OpenSession): void {
  const command = program
    .command("top")
    .description("Show the resource usage and traffic of services, nodes and tasks")
    .argument(
      "[services|nodes|tasks|service]",
      "what to list; a service's name lists its tasks",
      "services",
    )
    .option("--at <time>", `print the services or nodes of a past moment, such as ${timeExamples}`)
    .option("--sort <column>", sortKeys.join(", "), "cpu")
    .option("-f, --filter <filter>", "service=NAME, node=NAME, or name=PART of a name", collect)
    .option("--format <format>", `print once as ${formatHelp}`)
    .option("--no-stream", "print one table and exit, as on a pipe")
    .action(async (viewOrService: string, options: TopOptions) => {
      const requested = selectionOf(viewOrService, options);
      checkFormat(options.format);
      const at =
        options.at === undefined ? undefined : parseAtFlag(options.at, requested, Date.now());
      const [service = ""] = requested.service
        ? await fullServiceNames(open, [requested.service], options)
        : [];
      const stack = choosesProject(options) ? await projectStack(options) : undefined;
      const session = open();
      const stackServices =
        stack === undefined ? undefined : await listServicesWithStatus(session, stack);
      if (stack !== undefined && stackServices?.length === 0)
        await warnIfUnknown(session, "stack", stack);
      const selection = {
        ...requested,
        service,
        services: stackServices?.map(({ Spec }) => Spec.Name),
      };
      // A service may have been removed since the time of --at, so only live views check that it exists.
      const namesLiveService = !viewOf(viewOrService) && at === undefined;
      if (
        namesLiveService &&
        !(await session.client.services.inspect(service).catch(ignoring(404)))
      ) {
        const { message } = invalid("top", viewOrService, expectedArgument);
        const hint = await suggestNames(session, [{ name: service, kinds: ["service"] }], options);
        throw invalidArgument(message + hint);
      }
      const past =
        at === undefined ? undefined : await fetchHistoricalMetrics(session.client, selection, at);
      const metrics =
        past?.metrics ?? (await fetchMetrics(session.client, selection, session.interrupted));
      if (metrics === undefined) return; // Interrupted.
      if (!past && selection.view === "nodes" && metrics.Nodes.length === 0)
        throw new Error(
          'the metrics of nodes need the right "read"; "skep top" shows your services',
        );
      const hasScreen = session.terminal && process.stdin.isTTY && process.env["TERM"] !== "dumb";
      if (!past && hasScreen && options.stream && options.format === undefined) {
        return await showLive(session, selection, metrics);
      }
      const rows = rowsOf(metrics, selection);
      // A template must work whether or not a service has a route.
      const withTraffic = options.format?.includes("{{") || showsTraffic(rows, selection.sort);
      const isTable = (options.format ?? "table") === "table";
      const all = columnsOf(selection.view, withTraffic, isTable ? rows : undefined);
      const columns = past ? historicalColumns(all, isTable) : all;
      // With a custom format the heading goes to stderr, so that stdout stays parseable.
      if (past) session[isTable ? "print" : "warn"](past.heading);
      printList(
        session,
        [["ID", "ID", "hidden"], ...columns.map(({ title, field }) => [title, field] as const)],
        rows.map((row) => [row.ID, ...columns.map(({ text }) => text(row))]),
        options,
      );
      if (metrics.OmittedTasks > 0) session.warn(omittedNote(metrics));
    });
  withProjectFlags(command);
}

function viewOf(word: string): View | undefined {
  return views.find((name) => name === word || name === `${word}s`);
}

function selectionOf(word: string, options: TopOptions): Selection {
  if (word === "") throw invalid("top", word, expectedArgument);
  // There are no historical metrics per task.
  const view = viewOf(word) ?? (options.at === undefined ? "tasks" : "services");
  const filters = { service: viewOf(word) ? "" : word, node: "", name: "" };
  for (const text of options.filter ?? []) {
    const [key, value] = splitPair(text);
    if ((key !== "service" && key !== "node" && key !== "name") || value === "") {
      throw invalid("--filter", text, "service=NAME, node=NAME or name=PART");
    }
    if (filters[key] !== "") throw invalid("--filter", text, `the only filter by ${key}`);
    filters[key] = value;
  }
  const sort = parseChoice("--sort", options.sort, sortKeys);
  return { view, sort, isReversed: false, ...filters };
}
