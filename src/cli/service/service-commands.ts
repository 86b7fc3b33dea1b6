import type { Command } from "commander";
import type { ServiceJson } from "../../api/wire/service.ts";
import { compareNames } from "../../base/lists.ts";
import { shortId } from "../../client/text/units.ts";
import { removeServices } from "../../operations/services/write-service.ts";
import { formatPort } from "../../project/values/ports.ts";
import { addServiceForward } from "../exec/forward.ts";
import { addServiceDebug } from "../exec/service-debug.ts";
import { addServiceExec } from "../exec/service-exec.ts";
import { withChangeGuardFlags } from "../input/guard-flags.ts";
import { nextRunLines, nextRunText } from "../job/run-texts.ts";
import { withLogFlags } from "../logs/print-lines.ts";
import { autoscaleLines } from "../output/autoscale.ts";
import { addInspect } from "../output/inspect.ts";
import { prettyService } from "../output/pretty-service.ts";
import { printTasks, type TaskListOptions } from "../output/tasks.ts";
import { acceptShortNames } from "../project/short-names.ts";
import {
  filterQuery,
  type ListingFlags,
  type OpenSession,
  printList,
  type Session,
  throwAll,
  withListFlags,
} from "../session.ts";
import type { Column } from "../text/list.ts";
import { addCreateFlags, addUpdateFlags, type ServiceFlags } from "./flags.ts";
import { addServiceHistory } from "./history.ts";
import { type ServiceLogOptions, showLogs } from "./logs.ts";
import { addServiceRestart } from "./restart.ts";
import { addServiceRollback, runRollback } from "./rollback.ts";
import { showingServices } from "./service-events.ts";
import { addServiceFailures } from "./service-failures.ts";
import { addServicePause } from "./service-pause.ts";
import { addServiceRebalance } from "./service-rebalance.ts";
import { addServiceRun } from "./service-run.ts";
import { runCreate, runScale, runUpdate } from "./write.ts";

const columns = [
  ["ID", "ID"],
  ["NAME", "Name"],
  ["MODE", "Mode"],
  ["REPLICAS", "Replicas"],
  ["IMAGE", "Image"],
  ["PORTS", "Ports"],
] as const;

/** Adds `skep service …` */
export function addServiceCommands(program: Command, open: OpenSession): void {
  const service = program.command("service").description("Manage services");
  addCreateFlags(
    withChangeGuardFlags(service.command("create"))
      .description("Create a service")
      .argument("<image>")
      .argument("[command...]", "command and arguments")
      .passThroughOptions(),
  ).action(async (image: string, args: string[], flags: ServiceFlags) =>
    runCreate(open(), image, args, flags),
  );
  addUpdateFlags(
    withChangeGuardFlags(service.command("update"))
      .description("Change a service")
      .argument("<service>"),
  ).action(async (name: string, flags: ServiceFlags) => {
    if (flags.rollback === true) await runRollback(open(), name, flags);
    else await runUpdate(open(), name, flags);
  });
  addServiceRollback(service, open);
  addServiceHistory(service, open);
  withChangeGuardFlags(service.command("scale"))
    .description("Set the number of replicas")
    .argument("<service=replicas...>")
    .option("-d, --detach", "do not wait until the services have converged")
    .action(async (pairs: string[], flags: ServiceFlags) => runScale(open(), pairs, flags));
  withChangeGuardFlags(service.command("rm"))
    .alias("remove")
    .description("Remove services")
    .argument("<service...>")
    .action(async (names: string[], flags: ServiceFlags) =>
      throwAll(await removeServices(showingServices(open()), names, flags)),
    );
  addServiceExec(service, open);
  addServiceDebug(service, open);
  addServiceForward(service, open);
  addServiceRestart(service, open);
  addServiceFailures(service, open);
  addServiceRun(service, open);
  addServicePause(service, open);
  addServiceRebalance(service, open);
  addQueries(service, open);
  acceptShortNames(service.commands, "service", open);
}

function addQueries(service: Command, open: OpenSession): void {
  withListFlags(service.command("ls"), "services")
    .alias("list")
    .description("List services")
    .action(async (options: ListingFlags) => list(open(), options));
  withListFlags(service.command("ps"), "tasks")
    .description("List the tasks of services")
    .argument("<service...>")
    .action(async (names: string[], options: TaskListOptions) => {
      const session = open();
      const services: ServiceJson[] = [];
      for (const name of names) services.push(await session.client.services.inspect(name));
      const filters = filterQuery(options.filter, { service: services.map(({ ID }) => ID) });
      const tasks = await session.client.tasks.list({ filters });
      await printTasks(session, tasks, options);
      if (options.quiet === true || options.format !== undefined) return;
      const scalings = services.flatMap((inspected) => autoscaleLines(inspected, session.now()));
      for (const line of [...scalings, ...nextRunLines(services)]) session.print(line);
    });
  addInspect(service, open, {
    description: "Show details of services",
    argument: "<service...>",
    get: async (session, name, { pretty = false }) => {
      const service = await session.client.services.inspect(name);
      return pretty ? await withNetworkNames(session, service) : service;
    },
    pretty: prettyService,
  });
  withLogFlags(service.command("logs"))
    .description("Show the logs of a service's tasks, or of one task")
    .argument("<service|task>")
    .option("-t, --timestamps", "show timestamps")
    .option("--no-resolve", "show IDs instead of names")
    .option("--no-task-ids", "do not show task IDs")
    .option("--no-trunc", "do not shorten IDs")
    .option("--raw", "show only the output, without the names of the tasks")
    .option("--details", "show the attributes that the logging driver adds")
    .action(async (name: string, options: ServiceLogOptions) => showLogs(open(), name, options));
}

async function list(session: Session, options: ListingFlags): Promise<void> {
  const services = await session.client.services.list({
    status: true,
    filters: filterQuery(options.filter),
    onWarning: session.warn,
  });
  printServices(session, services, options);
}

/** Prints services and their numbers of tasks, for `service ls` and `stack services`. */
export function printServices(
  session: Session,
  services: ServiceJson[],
  options: ListingFlags,
): void {
  services.sort((a, b) => compareNames(a.Spec.Name, b.Spec.Name));
  const rows = services.map((service) => [
    options.trunc === false ? service.ID : shortId(service.ID),
    service.Spec.Name,
    modeName(service),
    replicasText(service),
    (service.Spec.TaskTemplate.ContainerSpec?.Image ?? "").split("@")[0] ?? "",
    (service.Endpoint.Ports ?? []).map(formatPort).join(", "),
    nextRunText(service),
  ]);
  const nextRun: Column[] = services.some(nextRunText)
    ? [["NEXT RUN", "NextRun"]]
    : [["NEXT RUN", "NextRun", "hidden"]];
  printList(session, [...columns, ...nextRun], rows, options);
}

function modeName({ Spec: { Mode } }: ServiceJson): string {
  if (Mode.Global !== undefined) return "global";
  if (Mode.ReplicatedJob !== undefined) return "replicated job";
  return Mode.GlobalJob === undefined ? "replicated" : "global job";
}

function replicasText({
  Spec: { Mode, TaskTemplate },
  ServiceStatus,
  Stopped,
  Standing,
  JobStatus,
}: ServiceJson): string {
  const text = `${ServiceStatus?.RunningTasks ?? 0}/${ServiceStatus?.DesiredTasks ?? 0}`;
  if (Stopped) return `${text} (stopped)`;
  // `Standing` is the service's overall status. A service that is not a job can also run to completion.
  if (Standing?.State === "completed" && JobStatus === undefined) return `${text} (completed)`;
  const max = TaskTemplate.Placement?.MaxReplicas ?? 0;
  if (Mode.ReplicatedJob !== undefined) {
    return `${text} (${ServiceStatus?.CompletedTasks ?? 0}/${Mode.ReplicatedJob.TotalCompletions ?? 0} completed)`;
  }
  return max > 0 ? `${text} (max ${max} per node)` : text;
}

// Replaces the IDs of networks by names. A removed network keeps its ID.
async function withNetworkNames(session: Session, service: ServiceJson): Promise<ServiceJson> {
  const networks = await session.client.networks.list();
  const names = new Map(networks.map(({ Id, Name }) => [Id, Name]));
  const { TaskTemplate } = service.Spec;
  const Networks = (TaskTemplate.Networks ?? []).map((network) => ({
    ...network,
    Target: names.get(network.Target ?? "") ?? network.Target ?? "",
  }));
  return { ...service, Spec: { ...service.Spec, TaskTemplate: { ...TaskTemplate, Networks } } };
}
