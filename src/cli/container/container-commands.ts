import type { Command } from "commander";
import { hasStatus } from "../../client/routes/api-error.ts";
import { formatAge, shortId, truncated } from "../../client/text/units.ts";
import { addExec } from "../exec/exec.ts";
import { taskIdOf } from "../exec/service-exec.ts";
import { addInspect } from "../output/inspect.ts";
import { serviceInsteadOfContainer, withScopeFlags } from "../project/short-names.ts";
import { addLogsCommand } from "../service/logs-command.ts";
import {
  collect,
  filterQuery,
  type ListingFlags,
  labelsText,
  type OpenSession,
  printList,
  type Session,
} from "../session.ts";
import { formatHelp } from "../text/list.ts";

interface ListOptions extends ListingFlags {
  all?: boolean;
}

const columns = [
  ["CONTAINER ID", "ID"],
  ["IMAGE", "Image"],
  ["COMMAND", "Command"],
  ["CREATED", "RunningFor"],
  ["STATUS", "Status"],
  ["PORTS", "Ports"],
  ["NAMES", "Names"],
  ["CREATED AT", "CreatedAt", "hidden"],
  ["STATE", "State", "hidden"],
  ["LABELS", "Labels", "hidden"],
  ["MOUNTS", "Mounts", "hidden"],
  ["NETWORKS", "Networks", "hidden"],
] as const;

/** Adds `skep ps`, `exec`, `logs` and `inspect`, for the containers of this node. */
export function addContainerCommands(program: Command, open: OpenSession): void {
  program
    .command("ps")
    .description("List the containers of this node")
    .option("-a, --all", "include stopped containers")
    .option("-f, --filter <filter>", "filter by key=value, such as name=web", collect)
    .option("--no-trunc", "do not shorten IDs")
    .option("--format <format>", formatHelp)
    .option("-q, --quiet", "print only IDs")
    .action(async (options: ListOptions) => list(open(), options));
  const exec = addExec(program, open, {
    description: "Run a command in a service, or in a container of this node",
    argument: "<container>",
    async find(session, name, flags) {
      const service = await serviceInsteadOfContainer(session, name, flags, "change");
      if (service === undefined) return { kind: "containers", id: name };
      return { kind: "tasks", id: await taskIdOf(session, service) };
    },
  });
  withScopeFlags(exec);
  addLogsCommand(program, open);
  addInspect<object>(program, open, {
    description: "Show details of services, or of containers on this node",
    argument: "<container...>",
    get: (session, name) =>
      session.client.containers.inspect(name).catch(async (error: unknown) => {
        const service =
          hasStatus(error, 404) && (await serviceInsteadOfContainer(session, name, {}));
        if (!service) throw error;
        // A name such as "web.2" refers to one task.
        if (service.includes("."))
          return await session.client.tasks.inspect(await taskIdOf(session, service));
        return await session.client.services.inspect(service);
      }),
  });
}

async function list(session: Session, options: ListOptions): Promise<void> {
  const containers = await session.client.containers.list({
    all: options.all ? 1 : 0,
    filters: filterQuery(options.filter),
  });
  const rows = containers.map((container) => [
    options.trunc ? shortId(container.Id) : container.Id,
    container.Image.replace(/@.*/, ""), // without the digest
    `"${options.trunc ? truncated(container.Command, 20) : container.Command}"`,
    formatAge(session.now() - container.Created * 1000),
    container.Status,
    container.Ports.map(({ IP, PublicPort, PrivatePort, Type }) =>
      PublicPort
        ? `${IP ?? "0.0.0.0"}:${PublicPort}->${PrivatePort}/${Type}`
        : `${PrivatePort}/${Type}`,
    ).join(", "),
    container.Names.map((name) => name.replace(/^\//, "")).join(","),
    new Date(container.Created * 1000).toISOString(),
    container.State,
    labelsText(container.Labels),
    container.Mounts.map(({ Name, Source }) => Name || Source || "").join(","),
    Object.keys(container.NetworkSettings.Networks).join(","),
  ]);
  printList(session, columns, rows, options);
}
