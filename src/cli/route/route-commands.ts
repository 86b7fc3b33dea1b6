import type { Command } from "commander";
import type { RouteCertificateJson } from "../../api/wire/route.ts";
import {
  collect,
  filterQuery,
  type ListingFlags,
  type OpenSession,
  printList,
  type Session,
} from "../session.ts";
import { checkFormat, formatHelp } from "../text/list.ts";
import { addRouteLogs } from "./route-logs.ts";
import { addRouteMaintenance } from "./route-maintenance.ts";
import { addRouteTop } from "./route-top.ts";

const columns = [
  ["ROUTE", "Route"],
  ["SERVICE", "Service"],
  ["PORT", "Port"],
  ["TASKS", "Tasks"],
  ["NODES", "Nodes"],
  ["CERTIFICATE", "Certificate"],
  ["EXPIRES", "Expires"],
  ["OPTIONS", "Options"],
] as const;

/** Adds `skep route …` */
export function addRouteCommands(program: Command, open: OpenSession): void {
  const route = program
    .command("route")
    .description("Manage the host names that are routed to services");
  route
    .command("ls")
    .alias("list")
    .description("List the routes, with their certificates and the tasks and nodes that serve them")
    .option("-f, --filter <filter>", "name=PREFIX, service=NAME or stack=NAME", collect)
    .option("-q, --quiet", "print only the routes")
    .option("--format <format>", formatHelp)
    .action((options: ListingFlags) => list(open(), options));
  addRouteTop(route, open);
  addRouteLogs(route, open);
  addRouteMaintenance(route, open);
}

async function list(session: Session, options: ListingFlags): Promise<void> {
  checkFormat(options.format);
  const { Routes, Proxies, Warnings } = await session.client.routes.list({
    filters: filterQuery(options.filter),
  });
  const listeningProxies = Proxies.filter(({ Ports }) => Ports.length > 0).length;
  const rows = Routes.map((route) => [
    route.Host + route.Path,
    route.ServiceName,
    // Port 0 means a redirect, which forwards to no tasks.
    ...(route.Port === 0 ? ["-", "-"] : [String(route.Port), String(route.ServingTasks)]),
    `${route.Problem === "" ? listeningProxies : 0}/${Proxies.length}`,
    issuerText(route.Certificate),
    route.Certificate?.ExpiresAt.slice(0, "YYYY-MM-DD".length) ?? "",
    [...(route.Maintenance ? ["MAINTENANCE"] : []), ...route.Options].join(",") +
      (route.Inherited ? ` (${route.Inherited})` : ""),
  ]);
  printList(session, columns, rows, options);
  for (const { Host, Path, ServiceName, Problem, OnDownNodes } of Routes) {
    if (Problem !== "") session.warn(`route ${Host}${Path} of ${ServiceName}: ${Problem}`);
    else if (OnDownNodes)
      session.warn(
        `route ${Host}${Path} of ${ServiceName}: its tasks are on a node that is down, and serve without health checks; see "skep status"`,
      );
  }
  const certificateByHost = new Map(Routes.map((route) => [route.Host, route.Certificate]));
  for (const [host, certificate] of certificateByHost) {
    if (certificate?.Note) session.warn(`${host}: ${certificate.Note}`);
  }
  for (const warning of Warnings) session.warn(warning);
}

function issuerText(certificate: RouteCertificateJson | null): string {
  if (certificate === null) return "none";
  const { Issuer, IssuerName } = certificate;
  return { cluster: "swarm's CA", acme: IssuerName, secret: `secret ${IssuerName}` }[Issuer];
}
