import type { Command } from "commander";
import type { RouteListJson } from "../../rest/wire/route.ts";
import { checkFormat, formatHelp } from "../output/list.ts";
import { type OpenSession, printList, type Session } from "../session.ts";

const columns = [
  ["ROUTE", "Route"],
  ["SERVICE", "Service"],
  ["PORT", "Port"],
  ["TASKS", "Tasks"],
  ["NODES", "Nodes"],
  ["OPTIONS", "Options"],
] as const;

/** Adds `skep route …` */
export function addRouteCommands(program: Command, open: OpenSession): void {
  program
    .command("route")
    .description("Show the host names that lead to services")
    .command("ls")
    .alias("list")
    .description("List the routes, with the tasks and nodes that serve them")
    .option("--format <format>", formatHelp)
    .action((options: { format?: string }) => list(open(), options));
}

async function list(session: Session, options: { format?: string }): Promise<void> {
  checkFormat(options.format);
  const { Routes, Proxies, Warnings } = await session.client.get<RouteListJson>("/routes");
  const serving = Proxies.filter(({ Ports }) => Ports.length > 0).length;
  const rows = Routes.map((route) => [
    route.Host + route.Path,
    route.ServiceName,
    String(route.Port),
    String(route.ServingTasks),
    `${route.Problem === "" ? serving : 0}/${Proxies.length}`,
    route.Options.join(","),
  ]);
  printList(session, columns, rows, options);
  for (const { Host, Path, ServiceName, Problem } of Routes) {
    if (Problem !== "") session.warn(`WARNING: route ${Host}${Path} of ${ServiceName}: ${Problem}`);
  }
  for (const warning of Warnings) session.warn(`WARNING: ${warning}`);
}
