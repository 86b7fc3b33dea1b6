import { once } from "node:events";
import type { Command } from "commander";
import type { LogLineJson } from "../../api/wire/log-line.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { shortId } from "../../client/text/units.ts";
import { jsonOption } from "../output/json-option.ts";
import { parseLogFilter, showRange, withLogFilterFlags } from "../output/log-filter.ts";
import type { LogFlags } from "../output/logs.ts";
import type { Session } from "../session.ts";
import { LogOutput } from "../text/log-output.ts";
import { type LogTarget, mergedLines } from "./merged-lines.ts";

export interface LineFlags extends LogFlags {
  readonly format?: string;
  readonly raw?: boolean;
}

/** Adds the flags shared by all cluster log commands. */
export function withLogFlags(command: Command): Command {
  return withLogFilterFlags(command).addOption(jsonOption());
}

/** Prints merged logs to stdout. `prefix`, common to all service names, is stripped from the labels. */
export async function printLines(
  session: Session,
  target: LogTarget,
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
  const textOf = (line: LogLineJson): string | Buffer => {
    const Node = hosts.get(line.NodeID) ?? shortId(line.NodeID);
    if (flags.format === "json") return `${JSON.stringify({ ...line, Node })}\n`;
    // A global service's task name has the node ID, which the label would repeat.
    const task = line.Task.replace(`.${line.NodeID}`, "") || shortId(line.TaskID);
    const shortTask = task.startsWith(prefix) ? task.slice(prefix.length) : task;
    const label = escapeControl(`${shortTask}@${Node}`);
    width = Math.max(width, label.length);
    const time = flags.timestamps ? `${line.Time} ` : "";
    const head = flags.raw ? time : `${time}${label.padEnd(width)} ${line.IsContext ? "-" : "|"} `;
    // `Bytes` is set for a line that is not valid UTF-8.
    if (line.Bytes === undefined) return `${head}${line.Text}\n`;
    return Buffer.concat([Buffer.from(head), Buffer.from(line.Bytes, "base64"), Buffer.of(0x0a)]);
  };
  showRange(parseLogFilter(flags, session.now()));
  const output = new LogOutput(process.stdout);
  for await (const line of mergedLines(session, target, flags)) {
    if (!output.write(textOf(line))) await once(process.stdout, "drain");
  }
}
