import { once } from "node:events";
import type { Command } from "commander";
import type { LogLineJson } from "../../api/wire/log-line.ts";
import { jsonOption } from "../output/json-option.ts";
import type { LogFlags } from "../output/logs.ts";
import { shortId } from "../output/units.ts";
import type { Session } from "../session.ts";
import { escapeControl } from "../text/escape-control.ts";
import { type LogRoute, mergedLines } from "./merged-lines.ts";

export interface LineFlags extends LogFlags {
  readonly format?: string;
  readonly raw?: boolean;
}

/** Adds the flags that all commands for logs of the cluster have. */
export function withLogFlags(command: Command): Command {
  return command
    .option("-f, --follow", "keep showing new lines")
    .option("--since <time>", "first time to show: RFC 3339, or a duration before now such as 10m")
    .option("--until <time>", "last time to show: RFC 3339, or a duration before now such as 10m")
    .option("-n, --tail <n>", "number of lines to show from the end of each log", "all")
    .addOption(jsonOption());
}

/** Prints a merged log on standard output. The labels leave out `prefix`, which all services have. */
export async function printLines(
  session: Session,
  route: LogRoute,
  flags: LineFlags,
  prefix = "",
): Promise<void> {
  const nodes = await session.client.nodes.list();
  const hosts = new Map(nodes.map(({ ID, Description }) => [ID, Description.Hostname]));
  for (const { ID, Status } of nodes) {
    if (Status.State === "down")
      session.warn(`node ${hosts.get(ID)} is down, so the logs that it has are missing`);
  }
  let width = 0;
  const textOf = (line: LogLineJson): string => {
    const Node = hosts.get(line.NodeID) ?? shortId(line.NodeID);
    if (flags.format === "json") return JSON.stringify({ ...line, Node });
    const task = line.Task.replace(`.${line.NodeID}`, "") || shortId(line.TaskID);
    const label = escapeControl(
      `${task.slice(task.startsWith(prefix) ? prefix.length : 0)}@${Node}`,
    );
    width = Math.max(width, label.length);
    const time = flags.timestamps ? `${line.Time} ` : "";
    return `${time}${flags.raw ? "" : `${label.padEnd(width)} | `}${line.Text}`;
  };
  for await (const line of mergedLines(session, route, flags)) {
    if (!process.stdout.write(`${textOf(line)}\n`)) await once(process.stdout, "drain");
  }
}
