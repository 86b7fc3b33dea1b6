import type { Command } from "commander";
import type { ProblemsJson } from "../../api/wire/problem.ts";
import { elapsedInWords } from "../../base/elapsed.ts";
import { explainOldDaemon } from "../../client/connection/older-versions/old-daemon.ts";

import { printReport } from "../output/problem-report.ts";
import { formatAge } from "../output/units.ts";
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
      await printReport(session, format, load, (report) => statusText(report, session.now()));
    });
}

function statusText({ Problems, Silences = [] }: ProblemsJson, nowMs: number): string {
  const rows = Problems.map(({ Kind, Severity = "-", Since, SilencedUntil, Text }) => [
    Kind,
    SilencedUntil ? `${Severity}, silenced` : Severity,
    Since ? formatAge(nowMs - Date.parse(Since)) : "-",
    Text,
  ]);
  const silences = Silences.map(({ Kind, Name, Until }) => [
    Name || "any",
    Kind || "any",
    elapsedInWords(Date.parse(Until) - nowMs),
  ]);
  const crashing = Problems.find(({ Kind }) => Kind === "crash-loop" || Kind === "memory-kills");
  return [
    rows.length > 0
      ? formatTable(["KIND", "SEVERITY", "BEGAN", "PROBLEM"], rows)
      : "No problems found.",
    silences.length > 0 && formatTable(["SILENCED", "KIND", "ENDS IN"], silences),
    crashing && `"skep service failures ${crashing.Name}" shows the last log lines.`,
  ]
    .filter(Boolean)
    .join("\n\n");
}
