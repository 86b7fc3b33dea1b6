import type { Command } from "commander";
import { ClusterError } from "../../base/errors.ts";
import { scopedName } from "../../project/names.ts";
import { invalid } from "../../project/values/values.ts";
import { printLines } from "../logs/print-lines.ts";
import { stackLogRoute } from "../logs/stack-logs.ts";
import { addInspect } from "../output/inspect.ts";
import { logChoice, withChoiceFlags } from "../output/log-choice.ts";
import { copyLogs, type LogFlags } from "../output/logs.ts";
import { formatAge, shortId } from "../output/units.ts";
import { projectStack } from "../project/open-project.ts";
import { serviceInsteadOfContainer } from "../project/short-names.ts";
import { addExec } from "../relay/exec.ts";
import { taskIdOf } from "../relay/service-exec.ts";
import { showLogs } from "../service/logs.ts";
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
  addExec(program, open, {
    description: "Run a command in a service, or in a container of this node",
    argument: "<container>",
    async find(session, name) {
      const service = await serviceInsteadOfContainer(session, name);
      if (service === undefined) return { kind: "containers", id: name };
      return { kind: "tasks", id: await taskIdOf(session, service) };
    },
  });
  withChoiceFlags(program.command("logs"))
    .description("Show the logs of the project, of a service, or of a container of this node")
    .argument("[container]", "a service or container (default: all of the project in this folder)")
    .option("-t, --timestamps", "show timestamps")
    .option("--details", "show the attributes that the logging driver adds")
    .action(async (name: string | undefined, options: LogFlags) => {
      if (name === "") throw invalid("<container>", "", "given and not empty");
      const session = open();
      logChoice(options, session.now());
      if (name === undefined) return await showProjectLogs(session, options);
      const service = await serviceInsteadOfContainer(session, name);
      if (service !== undefined) {
        const source = service.includes(".") ? await taskIdOf(session, service) : service;
        return await showLogs(session, source, {
          ...options,
          resolve: true,
          taskIds: true,
          trunc: true,
        });
      }
      const { Config } = await session.client.containers.inspect(name);
      await copyLogs(session, { kind: "containers", id: name }, { ...options, tty: Config.Tty });
    });
  addInspect(program, open, {
    description: "Show details of containers on this node",
    argument: "<container...>",
    get: (session, name) => session.client.containers.inspect(name),
  });
}

async function showProjectLogs(session: Session, flags: LogFlags): Promise<void> {
  if (flags.details)
    throw new ClusterError(
      "INVALID_ARGUMENT",
      "--details needs the name of a service or container",
    );
  const stack = await projectStack({});
  if (stack === undefined) {
    const text = "name a service or container, or run the command in the folder of a compose file";
    throw new ClusterError("FAILED_PRECONDITION", text);
  }
  await printLines(session, await stackLogRoute(session, stack, []), flags, scopedName(stack, ""));
}

async function list(session: Session, options: ListOptions): Promise<void> {
  const containers = await session.client.containers.list({
    all: options.all ? 1 : 0,
    filters: filterQuery(options.filter),
  });
  const rows = containers.map((container) => [
    options.trunc ? shortId(container.Id) : container.Id,
    container.Image.replace(/@.*/, ""), // without the digest
    `"${options.trunc ? shortCommand(container.Command) : container.Command}"`,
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

function shortCommand(command: string): string {
  return command.length > 20 ? `${command.slice(0, 19)}…` : command;
}
