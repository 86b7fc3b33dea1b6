import type { Command } from "commander";
import type { HostReportJson } from "../../api/wire/host-report.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { printReport } from "../output/problem-report.ts";
import type { OpenSession } from "../session.ts";

/** Adds `skep system doctor` */
export function addDoctorCommand(system: Command, open: OpenSession): void {
  system
    .command("doctor")
    .description("Find problems of this host that affect Skep, and show how to fix them")
    .option("-f, --format <format>", "json, or a Go template: '{{json .Problems}}'")
    .action(async ({ format = "" }: { format?: string }) => {
      const session = open();
      const examine = () => session.client.system.doctor();
      await printReport(session, format, examine, reportText);
    });
}

/** Formats the report as text. */
function reportText({ Checks, Problems, Notes = [] }: HostReportJson): string {
  return [
    ...(Problems.length === 0 ? [`No problems found. Checked: ${Checks.join(", ")}.`] : []),
    ...Problems.map((problem) => findingText(problem.Check, problem)),
    ...Notes.map((note) => findingText("note", note)),
  ].join("\n\n");
}

function findingText(
  label: string,
  { Problem, Effect, Remedy }: HostReportJson["Problems"][number],
): string {
  return [`${label}: ${Problem}`, `  ${Effect}`, `  To fix it: ${Remedy}`]
    .map(escapeControl)
    .join("\n");
}
