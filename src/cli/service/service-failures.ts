import type { Command } from "commander";
import type { FailureJson } from "../../api/wire/problem.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { formatAge, parseTime, shortId } from "../../client/text/units.ts";
import { jsonOption } from "../output/json-option.ts";
import type { OpenSession } from "../session.ts";

/** Adds `skep service failures`. */
export function addServiceFailures(service: Command, open: OpenSession): void {
  service
    .command("failures")
    .description("Show the first and latest failures of a service, with their last log lines")
    .argument("<service>")
    .option("--json", "print JSON")
    .addOption(jsonOption())
    .action(async (name: string, { json }: { json?: boolean }) => {
      const session = open();
      const failures = await session.client.services.failures(name);
      if (json === true) return session.print(JSON.stringify(failures, undefined, 4));
      const texts = failures.map((failure) => failureText(failure, session.now()));
      session.print(texts.join("\n\n") || `No task of ${name} has failed.`);
    });
}

function failureText(failure: FailureJson, nowMs: number): string {
  const { TaskID, TaskName, Node, Image, Time, Cause, Count, Log, LogError } = failure;
  const age = formatAge(nowMs - parseTime(Time)).toLowerCase();
  const timeToSeconds = Time.slice(0, "YYYY-MM-DDThh:mm:ss".length);
  // `Count` includes this failure and the omitted ones just before it.
  const more = Count === 2 ? "1 more failure" : `${Count - 1} more failures`;
  return [
    ...(Count > 1 ? [`(${more})`, ""] : []),
    `${timeToSeconds}Z (${age}): ${Cause}`,
    `  task ${TaskName} (${shortId(TaskID)}), node ${Node || "none"}, image ${Image.split("@")[0]}`,
    ...(failure.MemoryKills ? [`  OOM kills in this task until then: ${failure.MemoryKills}`] : []),
    ...Log.map((line) => `  | ${line.replaceAll("\t", "    ")}`),
    ...(LogError === "" ? [] : [`  ${LogError}`]),
  ]
    .map(escapeControl)
    .join("\n");
}
