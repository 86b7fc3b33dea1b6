import type { Command } from "commander";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { ExpiryJson } from "../../api/wire/expiry.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { ClusterError } from "../../base/errors.ts";
import { compareNames } from "../../base/lists.ts";
import { timeText } from "../../client/text/volume-texts.ts";
import { listExpiries } from "../../operations/stacks/expiries.ts";
import { checkStackName } from "../../project/names.ts";
import { invalid, splitPair } from "../../project/values/values.ts";
import { printTasks, type TaskListOptions } from "../output/tasks.ts";
import { suggestNames } from "../project/name-suggestions.ts";
import { type ProjectFlags, resolveStackName, withProjectFlags } from "../project/open-project.ts";
import { fullServiceNames } from "../project/short-names.ts";
import { defaultStackHelp } from "../project/stack-and-services.ts";
import { printServices } from "../service/service-commands.ts";
import {
  collect,
  filterQuery,
  type ListingFlags,
  type OpenSession,
  printList,
  withListFlags,
} from "../session.ts";
import { type Column, checkFormat, formatHelp } from "../text/list.ts";

const columns = [
  ["NAME", "Name"],
  ["SERVICES", "Services"],
  ["ORCHESTRATOR", "Orchestrator", "hidden"],
] as const;

/** Adds `skep stack ls`, `ps` and `services` */
export function addStackLists(stack: Command, open: OpenSession): void {
  stack
    .command("ls")
    .alias("list")
    .description("List stacks")
    .option(
      "-f, --filter <filter>",
      "show only stacks whose names contain PART, as name=PART",
      collect,
    )
    .option("--format <format>", formatHelp)
    .option("-q, --quiet", "print only names")
    .action(async (options: ListingFlags) => {
      const session = open();
      const parts = nameParts(options.filter);
      const filters = filterQuery([], { label: [stackLabel] });
      const [services, expiries] = await Promise.all([
        session.client.services.list({ filters }),
        listExpiries(session),
      ]);
      const rows = stackRows(services, expiries).filter(([name = ""]) =>
        parts.every((part) => name.includes(part)),
      );
      const expires: Column =
        expiries.length > 0 ? ["EXPIRES", "Expires"] : ["EXPIRES", "Expires", "hidden"];
      printList(session, [...columns, expires], rows, options);
    });
  const servicesCommand = withListFlags(stack.command("services"), "services")
    .description("List the services of a stack")
    .argument("[stack]", defaultStackHelp)
    .action(async (stackArg: string | undefined, options: ListingFlags & ProjectFlags) => {
      const name = await resolveStackName(stackArg, options);
      checkFormat(options.format);
      const session = open();
      const filters = stackFilters(name, options.filter);
      const query = { status: true, filters };
      const services = await session.client.services.list(query);
      if (services.length === 0) {
        // Like in docker, only `stack ps` fails in this case.
        const hint = await suggestNames(session, [{ name, kinds: ["stack"] }]);
        session.warn(`Nothing found in stack: ${name}${hint}`);
        return;
      }
      printServices(session, services, options);
    });
  const psCommand = withListFlags(stack.command("ps"), "tasks")
    .description("List the tasks of a stack, or of one service of the project")
    .argument("[stack|service]", defaultStackHelp)
    .action(async (stackArg: string | undefined, options: TaskListOptions & ProjectFlags) => {
      const name = await resolveStackName(stackArg, options);
      checkFormat(options.format);
      const session = open();
      const filters = stackFilters(name, options.filter);
      let tasks = await session.client.tasks.list({ filters });
      if (tasks.length === 0 && stackArg !== undefined) {
        // The argument may be the short name of a service of the project, rather than a stack.
        const [service = stackArg] = await fullServiceNames(open, [stackArg], options);
        if (service !== stackArg)
          tasks = await session.client.tasks.list({
            filters: filterQuery(options.filter ?? [], { service: [service] }),
          });
      }
      if (tasks.length === 0)
        throw new ClusterError("NOT_FOUND", `nothing found in stack: ${name}`);
      await printTasks(session, tasks, options);
    });
  for (const command of [servicesCommand, psCommand]) withProjectFlags(command);
}

function nameParts(filters: readonly string[] = []): string[] {
  return filters.map((text) => {
    const [key, value] = splitPair(text);
    if (key !== "name" || value === "") throw invalid("--filter", text, "name=PART");
    return value;
  });
}

/** One row for each stack, with its number of services and its expiry. */
function stackRows(services: readonly ServiceJson[], expiries: readonly ExpiryJson[]): string[][] {
  const counts = new Map(expiries.map(({ Stack }) => [Stack, 0]));
  const expiryTexts = new Map(
    expiries.map((expiry) => [
      expiry.Stack,
      expiry.Ending ? "being removed" : timeText(expiry.ExpiresAt),
    ]),
  );
  for (const { Spec } of services) {
    const name = Spec.Labels[stackLabel] ?? "";
    if (name !== "") counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return [...counts]
    .sort(([a], [b]) => compareNames(a, b))
    .map(([name, count]) => [name, String(count), "Swarm", expiryTexts.get(name) ?? ""]);
}

function stackFilters(name: string, filters: readonly string[] = []): string | undefined {
  const label = `label=${stackLabel}=${checkStackName(name)}`;
  return filterQuery([label, ...filters]);
}
