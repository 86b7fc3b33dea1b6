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
  const hostOf = ({ NodeID }: LogLineJson) => hosts.get(NodeID) ?? shortId(NodeID);
  let width = 0;
  let last: { readonly line: LogLineJson; readonly label: string } | undefined;
  const labelOf = (line: LogLineJson): string => {
    if (last?.line.TaskID === line.TaskID && last.line.NodeID === line.NodeID) return last.label;
    // A global service's task name has the node ID, which the label would repeat.
    const task = line.Task.replace(`.${line.NodeID}`, "") || shortId(line.TaskID);
    const shortTask = task.startsWith(prefix) ? task.slice(prefix.length) : task;
    const label = escapeControl(`${shortTask}@${hostOf(line)}`);
    width = Math.max(width, label.length);
    last = { line, label: label.padEnd(width) };
    return last.label;
  };
  const textOf = (line: LogLineJson): string | Buffer => {
    if (flags.format === "json") return `${JSON.stringify({ ...line, Node: hostOf(line) })}\n`;
    const time = flags.timestamps ? `${line.Time} ` : "";
    const head = flags.raw ? time : `${time}${labelOf(line)} ${line.IsContext ? "-" : "|"} `;
    // `Bytes` is set for a line that is not valid UTF-8.
    if (line.Bytes === undefined) return `${head}${line.Text}\n`;
    return Buffer.concat([Buffer.from(head), Buffer.from(line.Bytes, "base64"), Buffer.of(0x0a)]);
  };
  showRange(parseLogFilter(flags, session.now()));
  const output = new LogOutput(process.stdout);
  for await (const lines of mergedLines(session, target, flags)) {
    if (lines.length > 0 && !output.write(joined(lines.map(textOf))))
      await once(process.stdout, "drain");
  }
}

function joined(texts: readonly (string | Buffer)[]): string | Buffer {
  if (texts.every((text) => typeof text === "string")) return texts.join("");
  return Buffer.concat(texts.map((text) => Buffer.from(text)));
}
