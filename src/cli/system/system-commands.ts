import type { Command } from "commander";
import type { EventJson } from "../../api/wire/event.ts";
import { buildCommit, skepVersion } from "../../base/version.ts";
import { linesOf } from "../../client/connection/lines-of.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { streamRange, timeExamples } from "../input/times.ts";
import { type ObjectPrinter, objectPrinter } from "../output/problem-report.ts";
import { collect, filterQuery, type OpenSession, type Session } from "../session.ts";
import { formatTemplate, isTemplate } from "../text/list.ts";

interface EventOptions {
  readonly since?: string;
  readonly until?: string;
  readonly filter?: string[];
  readonly format?: string;
}

const objectFormatHelp = "json, or a Go template: '{{json .}}'";

/** Adds `skep version`, `info` and `events` */
export function addSystemCommands(program: Command, open: OpenSession): void {
  program
    .command("version")
    .description("Show the versions of the client and the daemon")
    .option("-f, --format <format>", objectFormatHelp)
    .action(async ({ format }: { format?: string }) => version(open(), objectPrinter(format)));
  program
    .command("info")
    .description("Show information about this node")
    .option("-f, --format <format>", objectFormatHelp)
    .action(async ({ format }: { format?: string }) => info(open(), objectPrinter(format)));
  program
    .command("events")
    .description("Show events of this node and the swarm as they happen")
    .option("--since <time>", `include events since this time, such as ${timeExamples}`)
    .option("--until <time>", "stop at this time")
    .option("-f, --filter <filter>", "filter by key=value, such as type=service", collect)
    .option("--format <format>", "json, or a Go template: '{{.Type}} {{.Action}}'")
    .action(async (options: EventOptions) => {
      const session = open();
      const show = eventFormat(options.format);
      const query = {
        ...streamRange(options, session.now()),
        filters: filterQuery(options.filter),
      };
      const body = await session.client.system.events({ ...query, signal: session.interrupted });
      try {
        for await (const line of linesOf(body)) {
          session.print(show(line), isTemplate(options.format));
        }
      } catch (error) {
        if (!session.interrupted.aborted) throw error;
      }
    });
}

// Returns the formatter for an event, which gets a line of JSON. An empty format is docker's default.
function eventFormat(format = ""): (line: string) => string {
  if (format === "") return (line) => eventLine(JSON.parse(line) as EventJson);
  if (format === "json") return (line) => line;
  const template = formatTemplate(format, "no value");
  return (line) => template.render(JSON.parse(line));
}

async function version(session: Session, show: ObjectPrinter | undefined): Promise<void> {
  if (show === undefined) {
    // The client's version is printed even when the daemon does not run.
    session.print(
      [
        `Client: Skep ${skepVersion}`,
        ` Git commit:       ${buildCommit.id || "unknown"}`,
        ` Node:             ${process.version}`,
        "",
      ].join("\n"),
    );
  }
  const version = await session.client.system.version();
  if (show !== undefined) {
    const Client = {
      Version: skepVersion,
      GitCommit: buildCommit.id,
      NodeVersion: process.version,
    };
    show(session, { Client, Server: version });
    return;
  }
  session.print(
    [
      `Server: ${version.Platform.Name}`,
      ` API version:      ${version.ApiVersion} (minimum version ${version.MinAPIVersion})`,
      ` Engine version:   ${version.Version}`,
      ` Git commit:       ${version.GitCommit}`,
      ` OS/Arch:          ${version.Os}/${version.Arch}`,
      ` Kernel:           ${version.KernelVersion}`,
    ].join("\n"),
  );
}

async function info(session: Session, show: ObjectPrinter | undefined): Promise<void> {
  const info = await session.client.system.info();
  if (show !== undefined) {
    show(session, info);
    return;
  }
  const { Swarm } = info;
  const lines = [
    `Name: ${info.Name}`,
    `Containers: ${info.Containers} (running ${info.ContainersRunning})`,
    `Images: ${info.Images}`,
    `Server version: ${info.ServerVersion}`,
    `Swarm: ${Swarm.LocalNodeState}`,
  ];
  if (Swarm.LocalNodeState === "active") {
    lines.push(` NodeID: ${Swarm.NodeID}`, ` Is manager: ${Swarm.ControlAvailable}`);
    // These numbers are missing while the swarm has no leader.
    if (Swarm.Managers !== undefined)
      lines.push(` Managers: ${Swarm.Managers}`, ` Nodes: ${Swarm.Nodes}`);
    lines.push(` Node address: ${Swarm.NodeAddr}`);
    lines.push(" Manager addresses:");
    for (const { Addr } of Swarm.RemoteManagers ?? []) lines.push(`  ${Addr}`);
  }
  if (Swarm.Error) lines.push(` Error: ${Swarm.Error}`);
  lines.push(
    `Kernel version: ${info.KernelVersion}`,
    `Operating system: ${info.OperatingSystem}`,
    `Architecture: ${info.Architecture}`,
    `CPUs: ${info.NCPU}`,
    `Total memory: ${(info.MemTotal / 1024 ** 3).toFixed(2)}GiB`,
    `Data root: ${info.DockerRootDir}`,
  );
  session.print(lines.map(escapeControl).join("\n"));
  for (const warning of info.Warnings ?? [])
    session.warn(escapeControl(warning.replace(/^WARNING: /, "")));
}

function eventLine({ Type, Action, Actor, timeNano }: EventJson): string {
  const attributes = Object.entries(Actor.Attributes).map(([key, value]) => `${key}=${value}`);
  const suffix = attributes.length === 0 ? "" : ` (${attributes.join(", ")})`;
  // Docker prints nine fractional digits.
  const time = new Date(timeNano / 1e6).toISOString().replace("Z", "000000Z");
  return escapeControl(`${time} ${Type} ${Action} ${Actor.ID}${suffix}`);
}
