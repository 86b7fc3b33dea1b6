import type { Command } from "commander";
import type { ProblemsJson } from "../../api/wire/problem.ts";
import { explainOldDaemon } from "../../client/connection/older-versions/old-daemon.ts";
import { printReport } from "../output/problem-report.ts";
import type { OpenSession } from "../session.ts";
import { formatTable } from "../text/table.ts";

/** Adds `skep status`. */
export function addStatusCommand(program: Command, open: OpenSession): void {
  program
    .command("status")
    .description("List what is wrong in the swarm, and exit with 1 if anything is")
    .option("-f, --format <format>", "json, or a Go template: '{{len .Problems}}'")
    .action(async ({ format = "" }: { format?: string }) => {
      const session = open();
      const load = () => session.client.swarm.problems().catch(explainOldDaemon("skep status"));
      await printReport(session, format, load, statusText);
    });
}

function statusText({ Problems }: ProblemsJson): string {
  if (Problems.length === 0) return "No problems found.";
  const rows = Problems.map(({ Kind, Text }) => [Kind, Text]);
  const crashing = Problems.find(({ Kind }) => Kind === "crash-loop" || Kind === "memory-kills");
  const hint = crashing && `\n\n"skep service failures ${crashing.Name}" shows the last log lines.`;
  return `${formatTable(["KIND", "PROBLEM"], rows)}${hint ?? ""}`;
}
